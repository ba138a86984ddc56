#pragma once
#include "schemas/basic/metrics.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace muster::http {

/// `untyped`: Incus's names that end in _total, and go up and down.
enum class metric_kind : std::uint8_t { counter, gauge, untyped };

inline constexpr auto gauge = metric_kind::gauge;
inline constexpr auto counter = metric_kind::counter;

struct metric_family {
  std::string_view name;
  metric_kind kind;
  std::string_view help;
};

using metric_labels = std::vector<std::pair<std::string_view, std::string>>;

/// A page of metrics as Prometheus reads it: families, each with its lines behind it.
class metric_page {
public:
  metric_page& begin(const metric_family& what);
  /// Of the family that was begun last.
  metric_page& line(const metric_labels& labels, std::uint64_t value);
  metric_page& line(const metric_labels& labels, double value);
  void histogram(const metric_family& what, const durations& took);
  [[nodiscard]] std::string take() { return std::move(out_) + "# EOF\n"; }

private:
  void line(const metric_labels& labels, std::string_view end, const std::string& value);
  std::string out_;
  std::string name_;
};

}  // namespace muster::http
