#pragma once
#include "actors/workflows/context.hpp"

/// One step of a restore: an instance with its volumes, or a volume. Steps stay in the records as
/// notes of the vault until they are complete.
namespace muster::workflows {

/// Replacements of pool or network names. The empty key stands for all other names.
struct name_mapping {
  string_map names{};
  /// Parses "NEW" and "OLD=NEW". @errors errc::bad_request
  static result<name_mapping> parse(const std::vector<std::string>& words);
  [[nodiscard]] std::string operator()(const std::string& name) const;
};

struct restore_request {
  std::string id{};           ///< of the backup
  std::uint64_t time_ms = 0;  ///< of the backup
  std::string origin{};       ///< see `found_backup`
  std::string volume{};       ///< POOL/VOLUME: only this volume of an instance's backup
  std::string project{};      ///< destination; empty: as saved
  std::string name{};         ///< destination; empty: as saved
  name_mapping pools{};
  name_mapping networks{};
  bool is_copy = false;         ///< it gets a new identity, and copies of its volumes
  bool copies_volumes = false;  ///< surviving volumes are not attached
  bool is_one_of_many = false;  ///< of a project or a member, whose instances may share volumes
  bool starts = false;          ///< if it was running
  bool ignores_space = false;
  bool is_dry_run = false;
  std::string step{};  ///< destination as shown, which names the stored step; empty: none is stored
};
/// Encodes a request for another member.
string_map parameters_of(const restore_request& request);
restore_request restore_request_of(const string_map& parameters);

std::string restore_step_name(const std::string& origin, const std::string& destination);
bool is_outstanding(const state_view& s, const vault& v, const std::string& origin,
                    const std::string& destination);
/// Stores the step as outstanding on a member, with the error of its last attempt.
status store_restore_step(const context& ctx, const caller& by, const vault& v,
                          const restore_request& request, const std::string& member_name,
                          const std::string& error = {});
/// Adds the error to the stored step, unless another restore has completed that step meanwhile.
void record_restore_failure(const context& ctx, const caller& by, const vault& v,
                            const restore_request& request, const std::string& member_name,
                            const std::string& error);
status erase_restore_step(const context& ctx, const caller& by, const vault& v,
                          const restore_request& request);

}  // namespace muster::workflows
