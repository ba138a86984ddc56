#pragma once
#include "schemas/state_view.hpp"

/// Reads the location, contents and status of a vault (an off-site backup repository) from the
/// cluster state.
namespace muster {

/// The names of the status records (`vault_note`) for a whole backup run, and for the backup of the
/// cluster state.
inline constexpr const char* run_note = "run";
inline constexpr const char* records_note = "records";
/// The name prefix of a `vault_note` record that stands for one outstanding step of a restore. The
/// prefix is followed by "ORIGIN@DESTINATION", where ORIGIN is the stable id of the saved object.
/// The fields `shown` and `owner` hold the destination, and `saved_ms` holds the time of the
/// backup.
inline constexpr const char* restore_note_prefix = "restore:";
/// The name prefix of a `vault_note` for a backed-up object that has been deleted. The field
/// `tried_ms` says since when.
inline constexpr const char* deleted_note_prefix = "deleted:";

/// The names of the secrets in `vault::secrets`.
inline constexpr const char* vault_key = "key";
inline constexpr const char* s3_id = "s3.id";
inline constexpr const char* s3_secret = "s3.secret";
inline constexpr const char* ssh_key = "ssh.key";
inline constexpr const char* ssh_hosts = "ssh.known_hosts";

/// The location of a vault's repository, parsed from the configuration key `to`.
struct vault_location {
  enum class backend : unsigned char { folder, sftp, s3 };
  backend by = backend::folder;
  std::string login{};  ///< [USER@]HOST of an SFTP server
  std::string port{};   ///< the port of an SFTP server; empty for the default port
  std::string path{};   ///< the local or SFTP directory, or the URL of the S3 bucket
};
/// Parses the location of a vault's repository, which is the value of its key `to`.
/// @errors errc::bad_request
result<vault_location> parse_vault_location(std::string_view to);

struct vault_plan {
  vault_location to;
  std::uint64_t every_ms = 0;  ///< the interval between backups; 0: backups run only on request
  std::uint64_t check_every_ms = 0;
  std::vector<std::string> keep;  ///< the retention policy, as options of `restic forget`
  std::vector<std::string> projects;
  std::vector<std::string> profiles;
  std::vector<std::string> instances;
  /// The first scheduled time after the vault's creation; 0 if the key `at` is not set.
  std::uint64_t first_run_ms = 0;
  /// How long the backups of deleted objects are kept; 0: forever.
  std::uint64_t expire_ms = 0;
  std::uint64_t bytes_per_second = 0;  ///< the bandwidth limit; 0: unlimited
  /// Patterns of absolute paths in containers that are not backed up.
  std::vector<std::string> excluded{};
  bool saves_records = true;
};
/// The vault keys that releases before the format level `levels::sixth` do not know.
inline constexpr const char* newer_vault_keys[]{"at", "bandwidth", "exclude", "expire", "records"};
/// Returns whether the vault backs up only selected projects, profiles or instances.
bool is_scoped(const vault& v);
/// Parses a vault's configuration.
/// @errors errc::bad_request, with the name of the invalid key
result<vault_plan> plan_of(const vault& v);

/// One unit that a vault backs up: an instance with its volumes, or an unattached volume.
struct vault_subject {
  row_key key;
  std::string name;  ///< the name of the subject's status record (`vault_note::name`)
  std::string shown;
  member_id owner;
};
std::vector<vault_subject> subjects_of(const state_view& s, const vault_plan& plan);
/// Returns the projects, profiles and instances that the plan names and that do not exist.
std::vector<std::string> missing_names(const state_view& s, const vault_plan& plan);
bool is_of_volume(std::string_view note_name);
/// Returns the name that identifies a volume in backups (its origin): "volume-ID-CREATED". Renaming
/// or moving the volume does not change this name.
std::string volume_origin(const volume& v);
/// The configuration key that marks a restored volume. Its value is the `volume_origin` of the
/// volume that was backed up.
constexpr const char* restored_from_key = "volatile.restored_from";
/// Returns whether the volume was restored from a backup of the volume with the id `original`.
/// @param origin the `volume_origin` of the original; empty if only its id is known
bool is_restored_from(const volume& v, object_id original, const std::string& origin = {});
/// Returns the creation time contained in a result of `volume_origin`, or 0 for any other text.
std::uint64_t creation_of_origin(std::string_view origin);
/// Returns whether the status record describes the backups of an instance, a volume or the cluster
/// state, rather than a run, a restore or a deletion.
bool is_backup_note(const vault_note& n);

/// Returns the vault's status record with this name, or an empty record if none exists yet.
vault_note note_in(const state_view& s, const vault& v, const std::string& name);
bool is_paused(const state_view& s, const vault& v);
/// Returns whether the creation of the vault is in progress or was interrupted. Such a vault is
/// paused, and may have no repository.
inline bool is_unfinished(const vault& v) { return v.epoch == 0; }
/// Returns whether the schedule asks for another backup of an object last saved at `last_ms`.
bool is_backup_due(const vault_plan& plan, std::uint64_t last_ms, std::uint64_t now_ms);
/// Returns whether a backup run is due. A failed run is retried before the next scheduled run.
bool is_run_due(const vault_plan& plan, const vault_note& run, std::uint64_t now_ms);
bool is_check_due(const vault_plan& plan, const vault_note& run, std::uint64_t now_ms);
/// Returns whether the last complete backup run is more than two intervals and an hour old.
bool is_overdue(const vault& v, const vault_plan& plan, const vault_note& run,
                std::uint64_t now_ms);

}  // namespace muster
