#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <map>
#include <string>

namespace muster::keeper {

/// A pool or network as it was made here.
struct made {
  std::string cluster;  ///< uuid of the cluster that wanted it
  object row;           ///< of its parts only this member's
};

/// What this member has made: one file each under DIR/made. They say what is here, whatever the
/// state says.
class made_files {
public:
  /// @param where storage_pool or network: each has its own owner
  made_files(const std::string& data_dir, table where);
  [[nodiscard]] const std::map<row_key, made>& all() const { return all_; }
  status keep(const made& what);
  /// Deletes the record durably. After a failure, the object still counts as made.
  status forget(const row_key& key);
  /// Leaves the files of all other names to other objects of this class.
  void keep_only_name(const std::string& name);
  /// Whether a pool bore its mark when it was last in its place, and can be away.
  [[nodiscard]] bool has_mark(const row_key& key) const;
  status note_mark(const row_key& key, bool has_mark);

private:
  [[nodiscard]] std::string path_of(const row_key& key) const;

  std::string folder_;
  std::map<row_key, made> all_;
};

}  // namespace muster::keeper
