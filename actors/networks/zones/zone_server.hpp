#pragma once
#include "actors/networks/zones/nsd_process.hpp"
#include "actors/networks/zones/zone_text.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/basic/result.hpp"
#include "storage/data_layout.hpp"

#include <map>
#include <string>

namespace muster::networks {

/// Keeps an nsd answering for the network zones at this member's `core.dns_address`. Each zone is
/// written and checked on its own, so a faulty zone affects no other zone. Not thread-safe.
class zone_server {
public:
  explicit zone_server(std::string data_dir)
      : data_dir_(std::move(data_dir)), directory_(data_dir_ + paths::zones), nsd_(directory_) {}
  /// Updates the zone files and nsd to match the cluster state, and restarts nsd if it has exited.
  /// @errors errc::bad_request, errc::refused: problems of the server, not of a single zone
  status reconcile(const acting_member& me);
  /// Returns the zones that the last `reconcile` could not serve completely, with the reasons.
  [[nodiscard]] const std::map<row_key, std::string>& zone_problems() const { return unreadable_; }
  /// Stops nsd, even if an earlier musterd process started it, and removes its files.
  void stop();

private:
  /// The inputs from which a zone's file is generated.
  struct zone_input {
    log_index modified{};  ///< log index of the latest change to the zone or one of its records
    std::size_t records = 0;
    std::size_t entries = 0;
    std::vector<zone_host> hosts{};
    bool operator==(const zone_input&) const = default;
  };
  struct zone_state {
    zone_input wanted{};
    /// The inputs of the current file; unset if the file must be generated.
    std::optional<zone_input> written{};
    std::string problem{};  ///< the problem with the zone file, if any
    bool has_file = false;
    std::string checked_clauses{};
  };
  struct served_zone {
    network_zone row;
    state::zone_settings settings;
  };

  std::vector<served_zone> read_zones(const acting_member& me);
  void read_input(const acting_member& me, const network_zone& zone);
  /// Regenerates the zone's file if its inputs have changed. Returns whether the file has changed.
  bool write_zone(const acting_member& me, const served_zone& zone);
  status publish(const std::string& address, const std::vector<served_zone>& zones,
                 bool has_new_files);
  [[nodiscard]] std::string file_of(const network_zone& zone) const;

  std::string data_dir_;
  std::string directory_;
  nsd_process nsd_;
  log_index applied_{};  ///< the applied log index when the zones were last read
  std::map<object_id, zone_state> states_;
  std::map<row_key, std::string> unreadable_;
};

}  // namespace muster::networks
