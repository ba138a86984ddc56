#pragma once
#include "actors/instances/container.hpp"
#include "schemas/vault_plan.hpp"

#include <functional>

/// The repository of a vault, by restic. All of it blocks.
namespace muster::workflows {

/// A snapshot, as restic calls it.
struct saved_backup {
  std::string id;
  std::uint64_t time_ms = 0;
  std::string of;     ///< as `vault_note::name`
  std::string shown;  ///< as there
  std::string owner;
  std::string cluster;  ///< uuid
  std::string vault_name;
};

struct saving_outcome {
  std::string id{};  ///< with an error: it lacks files, and is to be removed
  std::uint64_t bytes = 0;
  std::uint64_t time_ms = 0;
  std::string error{};
};

class repository {
public:
  /// @param goes_on an error of it ends what is under way
  repository(std::string data_dir, vault of, std::function<status()> goes_on = {})
      : data_dir_(std::move(data_dir)), of_(std::move(of)), goes_on_(std::move(goes_on)) {}

  /// Opens the one that is there, or makes one.
  [[nodiscard]] status begin() const;
  /// Whether it is there, and takes the key. Locks of who has died go.
  [[nodiscard]] status open() const;
  /// @param shown see trees/restic_verb.hpp. @param what without id; time 0: now
  [[nodiscard]] saving_outcome save(instances::helper_wish shown, const saved_backup& what) const;
  /// The newest first.
  [[nodiscard]] result<std::vector<saved_backup>> list() const;
  [[nodiscard]] result<std::string> read(const std::string& id, const std::string& file) const;
  /// Into what `into` shows, or into its folder `written`.
  /// @param only paths in the backup; none: all
  [[nodiscard]] status restore(const std::string& id, instances::helper_wish into,
                               const std::vector<std::string>& only) const;
  /// All of it comes to that folder and is read again; all that the repository names is looked for.
  [[nodiscard]] status check(const std::string& id, const std::string& folder) const;
  /// Those go, then what `keep` does not want of this vault's own, and the room is given back.
  [[nodiscard]] status thin_out(const std::vector<std::string>& flawed) const;

private:
  result<std::string> run(std::vector<std::string> words, instances::helper_wish w = {},
                          std::string* said = nullptr) const;

  std::string data_dir_;
  vault of_;
  std::function<status()> goes_on_;
};

}  // namespace muster::workflows
