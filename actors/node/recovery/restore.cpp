#include "actors/node/recovery/restore.hpp"

#include "actors/link/tls/tls_identity.hpp"
#include "actors/node/member_files.hpp"
#include "actors/node/node.hpp"
#include "actors/node/recovery/new_epoch.hpp"
#include "actors/node/removal/reset_files.hpp"
#include "actors/node/secrets.hpp"
#include "actors/node/snapshots/fetch.hpp"
#include "schemas/intent.hpp"
#include "schemas/spread.hpp"
#include "schemas/vault_plan.hpp"
#include "storage/owners/made_files.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/rows/state_store.hpp"
#include "storage/snapshots/snapshot_files.hpp"

#include <filesystem>

namespace muster::node {

namespace fs = std::filesystem;

namespace {

/// The state of the backup, in its place.
result<std::unique_ptr<storage::state_store>> put_state(const std::string& data_dir,
                                                        const storage::backup_file& from) {
  snapshots::source file;
  file.manifest = [&](log_index) { return result<std::string>(from.manifest().bytes()); };
  file.chunk = [&](const std::string&, std::size_t n) { return from.chunk(n); };
  if (auto come = snapshots::fetch(file, data_dir, from.manifest().index(), {}, [](const auto&) {});
      !come)
    return come.error();
  if (auto placed = storage::install_snapshot(data_dir); !placed) return placed.error();
  return storage::state_store::open(storage::state_directory(data_dir), nullptr);
}

result<member> member_named(const state_view& state, const std::string& name) {
  if (auto m = state.by_name<member>({}, name)) return *std::move(m);
  std::string names;
  for (const auto& m : state.all<member>()) names += (names.empty() ? "" : ", ") + m.name;
  return fail(errc::not_found, "the backup has no member " + name +
                                   "; choose one of these members with --name: " + names);
}

/// Whether a pool lay in the data directory of that time, as it will in this one.
bool was_in_data_dir(const std::string& pool, const std::string& source) {
  for (const auto& end : {"/storage-pools/" + pool, "/disks/" + pool + ".img"}) {
    if (!source.ends_with(end)) continue;
    const auto above = source.substr(0, source.size() - end.size());
    std::error_code failed;
    const auto has = [&](const char* name) { return fs::exists(above + name, failed); };
    if (!fs::exists(source, failed) || has("/identity") || has("/number") || has("/raft"))
      return true;
  }
  return false;
}

/// What holds for this server, too: no order to wipe a disk, and no folder of another data
/// directory.
bool is_kept(const object& row, const std::string& key, const std::string& value) {
  if (table_of(row) != table::storage_pool) return true;
  if (key == "source") return !was_in_data_dir(std::string(name_of(row)), value);
  return key != "source.wipe";
}

/// What pools and networks are on that member alone, as where a pool lies.
std::vector<member_key> own_keys(const state_view& state, member_id of) {
  std::vector<member_key> all;
  each_spread(state, [&](const object& row) {
    const auto& parts = spread_of(row)->parts;
    if (const auto own = parts.find(of); own != parts.end())
      for (const auto& [key, value] : own->second.config)
        if (is_kept(row, key, value))
          all.push_back({table_of(row), std::string(name_of(row)), key, value});
    return true;
  });
  return all;
}

/// Returns the member's own keys that `overrides` does not replace.
std::vector<member_key> keys_without(const state_view& state, member_id of,
                                     const std::vector<member_key>& overrides) {
  auto all = own_keys(state, of);
  for (const auto& given : overrides)
    std::erase_if(all, [&](const member_key& k) {
      return k.where == given.where && k.name == given.name && k.key == given.key;
    });
  return all;
}

status check_overrides(const state_view& state, const std::vector<member_key>& overrides) {
  for (const auto& k : overrides) {
    if (!state.find(k.where, {}, k.name) || !is_member_key(k.where, k.key))
      return fail(
          errc::bad_request,
          "Cannot set " + k.name + ":" + k.key +
              ": the backup has no such pool or network, or the key is not specific to a member");
    if (k.key == "parent" && k.value.empty())
      return fail(errc::bad_request, "Cannot unset " + k.name + ":parent: name an interface");
  }
  return ok();
}

/// Pools elsewhere were made once: what is not there is waited for, and nothing is made in its
/// place.
status note_made(const std::string& data_dir, const state_view& state, const storage::identity& who,
                 const std::vector<member_key>& keys) {
  keeper::made_files files(data_dir, table::storage_pool);
  for (const auto& k : keys) {
    if (k.where != table::storage_pool || k.key != "source") continue;
    keeper::made made{who.cluster_uuid, *state.by_name<storage_pool>({}, k.name)};
    auto& across = *spread_of(made.row);
    across.parts = {{who.member, {{{k.key, k.value}}, part_state::created, {}, across.version}}};
    if (auto kept = files.keep(made); !kept) return kept;
    if (auto noted = files.note_mark(key_of(made.row), true); !noted) return noted;
  }
  return ok();
}

/// How a server that has lost its disk joins again, said by itself: nobody else is there.
std::vector<command_body> take_place_of(const state_view& state, const member& old,
                                        const cluster& of, const std::string& certificate,
                                        const std::vector<member_key>& overrides) {
  token ticket;
  ticket.name = old.name;
  ticket.uuid = make_uuid(old.id());
  ticket.secret_hash = random_hex(32);
  ticket.fingerprint = of.fingerprint;
  ticket.replaces = old.id();
  join_member join;
  join.secret_hash = ticket.secret_hash;
  join.value = old;
  join.config = keys_without(state, old.id(), overrides);
  join.config.insert(join.config.end(), overrides.begin(), overrides.end());
  join.value.certificate = certificate;
  join.value.fingerprint = *tls::fingerprint_of(certificate);
  join.value.architecture = machine();
  return {create_object{ticket}, join};
}

/// The backup's replicas may be long gone, so no instance is to await their promotion. A server
/// that still has a replica offers it in `incus admin recover`.
std::vector<command_body> forget_replicas(const state_view& state) {
  std::vector<command_body> commands;
  for (const auto& i : state.all<instance>())
    if (!i.holders.empty() && !awaits_promotion(i))
      commands.emplace_back(place_replicas{key_of(i), i.generation, {}});
  return commands;
}

}  // namespace

result<std::string> pair_to_keep(const std::string& data_dir) {
  const auto pair = tls::load(data_dir, "cluster");
  if (!pair) return pair.error();
  return pair->key + '\0' + pair->certificate;  // as `unpack_pair` takes it
}

result<std::uint64_t> restore(const std::string& data_dir, const storage::backup_file& from,
                              const std::string& name, const std::string& address,
                              const std::vector<member_key>& overrides) {
  auto found = find_identity(data_dir);
  if (!found) return found.error();
  if (*found)
    return fail(
        errc::refused,
        data_dir +
            " already contains a cluster member: run `muster reset` first, which keeps a copy");
  const auto pair = unpack_pair(from.pair());
  if (!pair) return pair.error();
  auto store = put_state(data_dir, from);
  if (!store) return store.error();
  const auto state = (*store)->view();
  auto old = member_named(*state, name);
  if (!old) return old.error();
  if (auto good = check_overrides(*state, overrides); !good) return good.error();
  if (!address.empty()) old->address = address;
  const auto info = state->only<cluster>();
  const auto own = tls::load_or_make(data_dir, "server", name);
  if (!own) return own.error();
  if (auto stored = tls::store(data_dir, "cluster", *pair); !stored) return stored.error();
  const storage::identity who{info->uuid,
                              {state->only<counters>()->next_member},
                              {1},
                              info->epoch_counter + 1,
                              random_number()};
  auto commands = forget_replicas(*state);
  for (auto& one : take_place_of(*state, *old, *info, own->certificate, overrides))
    commands.push_back(std::move(one));
  commands.push_back(recover_cluster{who.epoch_counter, who.epoch_random, who.member, {}});
  if (auto noted = storage::begin_new_lineage(data_dir); !noted) return noted.error();
  if (auto noted = note_made(data_dir, *state, who, keys_without(*state, old->id(), overrides));
      !noted)
    return noted.error();
  const auto at = (*store)->meta();
  const raft::hard_state hard{{at.term.value + 1}, {}};
  if (auto made = create_member(data_dir, who, {hard, at, new_epoch(at, hard.term, who, commands)});
      !made)
    return made.error();
  return who.epoch_counter;
}

result<restore_preview> preview_restore(const std::string& scratch, const std::string& backup_file,
                                        const std::string& name,
                                        const std::vector<member_key>& overrides) {
  const auto from = storage::backup_file::open(backup_file);
  const auto store = from ? put_state(scratch, *from) : from.error();
  if (!store) return store.error();
  const auto state = (*store)->view();
  const auto old = member_named(*state, name);
  if (!old) return old.error();
  if (auto good = check_overrides(*state, overrides); !good) return good.error();
  restore_preview preview{keys_without(*state, old->id(), overrides), {}};
  preview.keys.insert(preview.keys.end(), overrides.begin(), overrides.end());
  for (const auto& one : subjects_of(*state, {}))
    if (one.owner == old->id()) preview.objects[one.name] = one.shown;
  return preview;
}

/// If that fails, it is an empty server again.
status node::go_on_from(const std::string& backup_file, const std::string& member_name,
                        const std::vector<member_key>& overrides) {
  const auto one_at_a_time = lock_membership();
  MUSTER_TRY(one_at_a_time);
  if (auto empty = check_empty(); !empty) return empty;
  if (auto good = check_reachable(); !good) return good;
  const auto from = storage::backup_file::open(backup_file);
  if (!from) return from.error();
  const auto own = address();
  end_runtime();
  auto done = put_aside(with_.data_dir, aside::membership);
  if (const auto epoch =
          done ? restore(with_.data_dir, *from, member_name, own, overrides) : done.error();
      !epoch) {
    done = epoch.error();
    warn_on_error(put_aside(with_.data_dir, aside::membership),
                  "Failed to set aside the partly restored cluster state");
  }
  if (const auto started = start(false); !started) with_.stop_member(started.error());
  return done;
}

}  // namespace muster::node
