#pragma once
#include <memory>
#include <string>

namespace muster::sftp {

/// Collects an upload in a temporary file beside its target, so that an interrupted upload leaves
/// the target unchanged. The destructor removes the temporary file.
class staged_file {
public:
  /// Returns null if `path` is neither a regular file nor a free name, or if its directory takes
  /// no temporary file.
  static std::unique_ptr<staged_file> begin(const std::string& path, bool appends);
  staged_file(std::string target, std::string temporary, int fd, bool appends, bool is_new);
  ~staged_file();
  staged_file(const staged_file&) = delete;
  staged_file& operator=(const staged_file&) = delete;

  [[nodiscard]] int fd() const { return fd_; }
  /// Returns whether the target did not exist at the beginning.
  [[nodiscard]] bool is_new() const { return is_new_; }
  /// Gives the target the collected content. An existing target keeps its owner, mode, extended
  /// attributes and hard links. Returns an errno, or 0.
  int commit();
  /// After `commit` has failed, returns whether the target was already being overwritten.
  [[nodiscard]] bool has_changed_target() const { return has_changed_target_; }

private:
  [[nodiscard]] bool take_over_attributes() const;
  [[nodiscard]] int copy_into_target();

  const std::string target_;
  std::string temporary_;  ///< empty after the rename
  const int fd_;
  const bool appends_;
  const bool is_new_;
  bool has_changed_target_ = false;
};

}  // namespace muster::sftp
