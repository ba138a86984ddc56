#pragma once
#include "http/resources/overview/member_report.hpp"
#include "schemas/state_view.hpp"

namespace muster::http {

/// Counts how many of the cluster's instances have backups, replicas and protection.
class instance_coverage {
public:
  /// @param unsaved_max how many instances without a backup are listed
  instance_coverage(const state_view& s, std::size_t unsaved_max);

  /// Counts an instance. The caller passes each instance once.
  /// @param has_protection whether the instance has replicas or `cluster.healing`
  void add(const state_view& s, const instance& i, bool has_protection);

  [[nodiscard]] std::uint64_t unprotected_running() const { return unprotected_running_; }
  /// Writes the field `backup_summary`.
  void write_backups(json_writer& w) const;
  /// Writes the field `replica_summary`. For each instance, only as many replicas count as the
  /// instance needs, beginning with the newest.
  /// @param reports the reports of the members that have answered
  void write_replicas(json_writer& w, const std::map<std::string, json_object>& reports) const;

private:
  using qualified_name = std::pair<std::string, std::string>;  ///< project and instance

  std::size_t unsaved_max_;
  std::map<std::string, std::uint64_t> saved_ms_;  ///< the newest backup, by the instance's UUID
  std::uint64_t instances_ = 0;
  std::uint64_t saved_ = 0;
  std::uint64_t oldest_saved_ms_ = 0;
  std::vector<qualified_name> unsaved_;
  std::uint64_t unprotected_running_ = 0;
  std::map<qualified_name, std::uint64_t> replicas_needed_;
};

}  // namespace muster::http
