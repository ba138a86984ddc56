#include "http/message/metric_page.hpp"

#include <cstdio>

namespace muster::http {

namespace {

std::string decimal(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.9g", value);
  return text;
}

std::string escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == '\\' || c == '"') out += '\\';
    out += c == '\n' ? std::string("\\n") : std::string(1, c);
  }
  return out;
}

}  // namespace

metric_page& metric_page::begin(const metric_family& what) {
  name_ = what.name;
  auto family = name_;  // OpenMetrics: a counter's lines end in _total, its family does not
  if (what.kind == metric_kind::counter && family.ends_with("_total"))
    family.resize(family.size() - 6);
  out_ += "# HELP " + family + " " + std::string(what.help) + "\n";
  if (what.kind != metric_kind::untyped)
    out_ += "# TYPE " + family + (what.kind == metric_kind::counter ? " counter\n" : " gauge\n");
  return *this;
}

metric_page& metric_page::line(const metric_labels& labels, std::uint64_t value) {
  line(labels, {}, std::to_string(value));
  return *this;
}

metric_page& metric_page::line(const metric_labels& labels, double value) {
  line(labels, {}, decimal(value));
  return *this;
}

void metric_page::line(const metric_labels& labels, std::string_view end,
                       const std::string& value) {
  out_ += name_;
  out_ += end;
  for (std::size_t i = 0; i < labels.size(); ++i)
    out_ += (i == 0 ? "{" : ",") + std::string(labels[i].first) + "=\"" +
            escaped(labels[i].second) + "\"";
  out_ += (labels.empty() ? " " : "} ") + value + "\n";
}

void metric_page::histogram(const metric_family& what, const durations& took) {
  name_ = what.name;
  out_ += "# HELP " + name_ + " " + std::string(what.help) + "\n# TYPE " + name_ + " histogram\n";
  std::uint64_t count = 0;
  for (std::size_t i = 0; i <= durations::bounds_s.size(); ++i) {
    count += took.count_in(i);
    const bool is_last = i == durations::bounds_s.size();
    line({{"le", is_last ? "+Inf" : decimal(durations::bounds_s[i])}}, "_bucket",
         std::to_string(count));
  }
  line({}, "_sum", decimal(took.sum_s()));
  line({}, "_count", std::to_string(count));
}

}  // namespace muster::http
