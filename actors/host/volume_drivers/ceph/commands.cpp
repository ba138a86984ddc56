#include "actors/host/volume_drivers/ceph/commands.hpp"

#include <algorithm>

namespace muster::ceph {

namespace {

result<std::string> output_with_advice(const connection& ceph,
                                       const std::vector<std::string>& command,
                                       std::chrono::seconds timeout) {
  auto output = host::program_output(command, timeout, package);
  if (output) return output;
  const auto& text = output.error().detail;
  const auto has = [&](const char* words) { return text.find(words) != std::string::npos; };
  if (output.error().code == errc::timed_out)
    return fail(errc::unavailable,
                "the Ceph cluster \"" + ceph.cluster + "\" did not answer within " +
                    std::to_string(timeout.count()) + " s: run ceph health detail");
  // A missing configuration file, keyring or pool gives the same error number as a missing object.
  const bool is_missing =
      has("(2) No such file or directory") && (has("error getting omap") || has("error removing") ||
                                               has("delete error") || has("error opening image"));
  if (has("connect") || has("config"))
    return fail(errc::unavailable, text + ": check /etc/ceph/" + ceph.cluster +
                                       ".conf and the keyring of client." + ceph.user);
  return is_missing ? fail(errc::not_found, text) : output.error();
}

}  // namespace

result<std::string> connection::output_of(std::vector<std::string> command,
                                          std::chrono::seconds timeout) const {
  if (command.front() == "rados" && command[1] != "lspools")
    command.insert(command.begin() + 1, {"--pool", pool});
  command.insert(command.begin() + 1, {"--cluster", cluster, "--id", user, "--log_to_stderr=false",
                                       "--err_to_stderr=false"});
  return output_with_advice(*this, command, timeout);
}

/// The program `ceph` would first load the syntax of all commands, which takes several times as
/// long and delays each failover. ceph-common depends on Ceph's Python module.
result<std::string> connection::ask_monitor(const std::vector<std::string>& commands) const {
  constexpr const char* script = R"(
import rados, sys
try:
    with rados.Rados(clustername=sys.argv[1], rados_id=sys.argv[2], conffile="") as cluster:
        for command in sys.argv[3:]:
            code, output, message = cluster.mon_command(command, b"")
            if code:
                sys.exit(f"Ceph refused {command} with error {-code}: {message}")
except rados.Error as error:
    sys.exit(str(error))
print(output.decode())
)";
  std::vector<std::string> words{"python3", "-I", "-c", script, cluster, user};
  words.append_range(commands);
  return output_with_advice(*this, words, command_timeout);
}

/// The program `rados` has no conditional operations.
status connection::remove_key_if(const std::string& object, const std::string& key,
                                 const std::string& prefix) const {
  constexpr const char* script = R"(
import rados, sys
name, user, pool, target, key, prefix = sys.argv[1:]
try:
    with rados.Rados(clustername=name, rados_id=user, conffile="") as cluster, cluster.open_ioctx(pool) as io:
        with rados.ReadOpCtx() as read, rados.WriteOpCtx() as write:
            found, _ = io.get_omap_vals(read, "", "", 1000)
            try:
                io.operate_read_op(read, target)
            except rados.ObjectNotFound:
                sys.exit()
            entries = dict(found)
            if entries.get(key, b"").startswith(prefix.encode()):
                write.assert_version(io.get_last_version())
                if len(entries) == 1:
                    write.remove()
                else:
                    io.remove_omap_keys(write, (key,))
                io.operate_write_op(write, target)
except rados.Error as error:
    sys.exit(str(error))
)";
  const auto output = output_with_advice(
      *this, {"python3", "-I", "-c", script, cluster, user, pool, object, key, prefix},
      command_timeout);
  return output ? ok() : output.error();
}

status connection::run(std::vector<std::string> command, std::chrono::seconds timeout) const {
  const auto output = output_of(std::move(command), timeout);
  return output ? ok() : output.error();
}

status connection::remove(std::vector<std::string> command, std::chrono::seconds timeout) const {
  const auto removed = run(std::move(command), timeout);
  return removed || removed.error().code == errc::not_found ? ok() : removed;
}

status connection::create(std::vector<std::string> command, const std::string& features) const {
  command.insert(command.end(),
                 {"--image-feature", features.empty() ? default_features : features});
  if (!data_pool.empty()) command.insert(command.end(), {"--data-pool", data_pool});
  return run(std::move(command));
}

bool is_ceph_name(std::string_view name) {
  constexpr std::size_t length_max = 100;
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  };
  return !name.empty() && name.size() <= length_max && name.front() != '-' &&
         std::ranges::all_of(name, is_allowed);
}

}  // namespace muster::ceph
