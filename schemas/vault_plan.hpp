#pragma once
#include "schemas/state_view.hpp"

/// Reads a vault's location, contents and status from the records.
namespace muster {

/// Names of the notes that describe no instance or volume. The first describes a whole run.
inline constexpr const char* run_note = "run";
inline constexpr const char* records_note = "records";
/// Prefix of a note that is one outstanding step of a restore. "ORIGIN@DESTINATION"
/// follows; `shown` and `owner` are the destination, and `saved_ms` is the time of the backup.
inline constexpr const char* restore_note_prefix = "restore:";
/// Prefix of a note whose `tried_ms` says since when an origin has been deleted.
inline constexpr const char* deleted_note_prefix = "deleted:";

/// The keys of `vault::secrets`.
inline constexpr const char* vault_key = "key";
inline constexpr const char* s3_id = "s3.id";
inline constexpr const char* s3_secret = "s3.secret";
inline constexpr const char* ssh_key = "ssh.key";
inline constexpr const char* ssh_hosts = "ssh.known_hosts";

/// A vault's location, parsed from the key `to`.
struct vault_location {
  enum class backend : unsigned char { folder, sftp, s3 };
  backend by = backend::folder;
  std::string login{};  ///< sftp: [USER@]HOST
  std::string port{};   ///< sftp; empty: the default port
  std::string path{};   ///< the directory, also for sftp, or the bucket's URL
};
/// Parses the key `to`.
/// @errors errc::bad_request
result<vault_location> parse_vault_location(std::string_view to);

struct vault_plan {
  vault_location to;
  std::uint64_t every_ms = 0;  ///< 0: only on request
  std::uint64_t check_every_ms = 0;
  std::vector<std::string> keep;  ///< as `restic forget` takes it
  std::vector<std::string> projects;
  std::vector<std::string> profiles;
  std::vector<std::string> instances;
  std::uint64_t first_run_ms = 0;       ///< the first scheduled time after its creation; 0: no `at`
  std::uint64_t expire_ms = 0;          ///< 0: backups of deleted objects never expire
  std::uint64_t bytes_per_second = 0;   ///< 0: unlimited
  std::vector<std::string> excluded{};  ///< absolute patterns of paths in containers
  bool saves_records = true;
};
/// Keys that members below `levels::sixth` do not know.
inline constexpr const char* newer_vault_keys[]{"at", "bandwidth", "exclude", "expire", "records"};
/// Returns whether the vault selects projects, profiles or instances.
bool is_scoped(const vault& v);
/// Parses a vault's configuration.
/// @errors errc::bad_request names the key
result<vault_plan> plan_of(const vault& v);

/// An instance with its volumes, or a volume that no instance has.
struct vault_subject {
  row_key key;
  std::string name;  ///< as in its note
  std::string shown;
  member_id owner;
};
std::vector<vault_subject> subjects_of(const state_view& s, const vault_plan& plan);
/// Returns the projects, profiles and instances that the plan names and that do not exist.
std::vector<std::string> missing_names(const state_view& s, const vault_plan& plan);
bool is_of_volume(std::string_view note_name);
/// Returns the origin of a volume: "volume-ID-CREATED". It survives renames and moves.
std::string volume_origin(const volume& v);
/// Key of a restored volume. Its value is the origin of the volume that was backed up.
constexpr const char* restored_from_key = "volatile.restored_from";
/// Returns whether the volume was restored from a backup of the volume with the id `original`.
bool is_restored_from(const volume& v, object_id original);
/// Returns the creation time in the origin of a volume, or 0 for any other text.
std::uint64_t creation_of_origin(std::string_view origin);
/// Returns whether a note reports on the backups of an instance, a volume or the records.
bool is_backup_note(const vault_note& n);

/// Returns the vault's note with this name, or an empty note if there is none yet.
vault_note note_in(const state_view& s, const vault& v, const std::string& name);
bool is_paused(const state_view& s, const vault& v);
/// Returns whether the schedule asks for another backup of an object last saved at `last_ms`.
bool is_backup_due(const vault_plan& plan, std::uint64_t last_ms, std::uint64_t now_ms);
/// Returns whether a run is due. A failed run is retried before the next scheduled one.
bool is_run_due(const vault_plan& plan, const vault_note& run, std::uint64_t now_ms);
bool is_check_due(const vault_plan& plan, const vault_note& run, std::uint64_t now_ms);
/// Returns whether the last complete run is more than two intervals ago.
bool is_overdue(const vault& v, const vault_plan& plan, const vault_note& run,
                std::uint64_t now_ms);

}  // namespace muster
