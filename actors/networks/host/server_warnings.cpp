#include "actors/networks/host/server_warnings.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

namespace muster::networks {

namespace {

constexpr const char* pki_digest_key = "volatile.pki.digest";

std::string ineffective_keys(const state_view& s, const member& self) {
  std::string text;
  for (const auto& [key, why] : {std::pair{"core.debug_address", "muster has no pprof server"},
                                 {"core.storage_buckets_address", "muster has no S3 server"}})
    if (self.own_config.contains(key))
      text += std::string(text.empty() ? "" : " ") + "Nothing listens at " + key + ", because " +
              why + ": unset the key.";
  if (self.own_config.contains("storage.logs_volume"))
    text += std::string(text.empty() ? "" : " ") +
            "Logs stay with their instances despite storage.logs_volume: unset the key.";
  auto config = self.own_config;
  // One member reports the keys of the whole cluster.
  if (std::ranges::none_of(s.all<member>(), [&](const member& m) { return m.id() < self.id(); }))
    config.merge(s.only<server_config>().value_or(server_config{}).config);
  for (const auto& [key, value] : config)
    if (!value.empty() && (key.starts_with("network.ovn.") || key.starts_with("network.ovs.") ||
                           key.starts_with("storage.linstor.")))
      text += (text.empty() ? "" : " ") + key +
              " has no effect, because muster uses neither OVN, Open vSwitch nor LINSTOR: unset "
              "the key.";
  return text;
}

}  // namespace

server_warnings::server_warnings(const std::string& data_dir) {
  const auto authority = storage::read_file(data_dir + paths::client_authority);
  const auto revoked = storage::read_file(data_dir + paths::revocation_list);
  if (authority) pki_digest_ = sha256_hex(*authority + (revoked ? *revoked : ""));
}

void server_warnings::report(const member_access& access, const acting_member& me, bool may_write) {
  const auto self = me.view->row<member>({}, {me.self.value});
  if (!self || !may_write || !supports(*me.view, feature::server_warnings)) return;
  if (value_in(self->own_config, pki_digest_key) != pki_digest_) {
    set_config change;
    change.own_of = me.self;
    change.own_changes[pki_digest_key] = pki_digest_;
    if (!access.write(change)) return;
  }
  warning_set found{
      {{warning_type::key_without_effect, key_of(*self)}, ineffective_keys(*me.view, *self)}};
  me.view->each(table::member, std::nullopt, [&](const object& row) {
    const auto& other = std::get<member>(row);
    const auto theirs = value_in(other.own_config, pki_digest_key);
    if (other.id() == me.self || theirs.empty() || theirs == pki_digest_) return true;
    found[{warning_type::pki_files_differ, key_of(*self)}] =
        "server.ca or ca.crl is missing or differs from that of member " + in_quotes(other.name) +
        ", so a revoked certificate may be accepted: copy the same files to all members, and "
        "restart musterd";
    return false;
  });
  const auto is_own = [](const warning& stored) {
    return stored.type == warning_type::key_without_effect ||
           stored.type == warning_type::pki_files_differ;
  };
  warnings_.report(access, me, may_write, is_own, found);
}

}  // namespace muster::networks
