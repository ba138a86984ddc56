#pragma once
#include "actors/usage/series.hpp"
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>

namespace muster::usage {

/// A member's usage history. Each period has a file of points in the order of their time. When that
/// file covers the period or reaches its size limit, the file replaces `PERIOD.old`. One append
/// thus serves all instances, and a deleted instance needs no cleanup. The files are not synced.
/// One thread appends, and any thread may read.
class history_files {
public:
  explicit history_files(std::string directory, std::uint64_t file_bytes_max = 16U << 20)
      : directory_(std::move(directory)), file_bytes_max_(file_bytes_max) {}

  /// Adds the points of one step of `hour`, and completes the earlier steps of the longer periods.
  [[nodiscard]] status append(const std::vector<point>& points) const;
  /// Returns the subject's points in the period that ends at `now_s`. The last step may be
  /// incomplete.
  [[nodiscard]] result<std::vector<point>> read(const period& range, std::uint64_t subject,
                                                std::uint64_t now_s) const;

private:
  [[nodiscard]] std::string path_of(const period& range) const;
  [[nodiscard]] status append_to(const period& range, const std::vector<point>& points) const;
  [[nodiscard]] status downsample(const period& range, std::uint64_t now_s) const;
  [[nodiscard]] result<std::vector<point>> select(
      const period& range, const std::function<bool(const point&)>& is_wanted) const;

  std::string directory_;
  std::uint64_t file_bytes_max_;
};

}  // namespace muster::usage
