#include "tools/client/incus_remote.hpp"

#include "actors/link/tls/tls_stream.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/identity.hpp"

#include <yaml-cpp/yaml.h>

#include <cstdlib>
#include <filesystem>

namespace muster::tools {

namespace {

std::string client_directory() {
  const auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return std::string(value ? value : "");
  };
  if (auto own = variable("INCUS_CONF"); !own.empty()) return own;
  const auto base = variable("XDG_CONFIG_HOME");
  return (base.empty() ? variable("HOME") + "/.config" : base) + "/incus";
}

struct remote_entry {
  std::string address;
  bool uses_oidc = false;
};

result<remote_entry> entry_of_remote(const std::string& file, const std::string& name) {
  constexpr std::string_view scheme = "https://";
  const auto missing =
      fail(errc::not_found, "The remote " + in_quotes(name) + " is not in " + file +
                                ". Add it with: incus remote add NAME TOKEN");
  if (std::error_code none; !std::filesystem::exists(file, none)) return missing;
  const auto text = storage::read_file(file);
  MUSTER_TRY(text);
  try {
    auto remote = YAML::Load(*text)["remotes"][name];
    if (!remote.IsMap()) return missing;
    const auto url = remote["addr"].as<std::string>("");
    if (!url.starts_with(scheme) || remote["protocol"].as<std::string>("incus") != "incus")
      return fail(errc::bad_request, "Cannot use the remote " + in_quotes(name) +
                                         ": it is not an HTTPS server with the Incus API");
    return remote_entry{tls::canonical_address(url.substr(
                            scheme.size(), url.find('/', scheme.size()) - scheme.size())),
                        remote["auth_type"].as<std::string>("tls") == "oidc"};
  } catch (const YAML::Exception& e) {
    return fail(errc::bad_request, "Failed to parse " + file + ": " + e.what());
  }
}

}  // namespace

result<incus_remote> load_incus_remote(const std::string& name) {
  const auto directory = client_directory();
  const auto entry = entry_of_remote(directory + "/config.yml", name);
  MUSTER_TRY(entry);
  std::error_code none;
  incus_remote remote{name, entry->address, "", {}};
  if (entry->uses_oidc) {
    const auto tokens = storage::read_file(directory + "/oidctokens/" + name + ".json");
    remote.access_token = json_at(tokens ? *tokens : "", "access_token").value_or("");
    if (remote.access_token.empty())
      return fail(errc::forbidden,
                  "You are not logged in to the remote. Run: incus info " + name + ":");
  } else {
    const auto own = directory + "/clientcerts/" + name;
    const auto client = std::filesystem::exists(own + ".crt", none) ? own : directory + "/client";
    const auto certificate = storage::read_file(client + ".crt");
    const auto key = certificate ? storage::read_file(client + ".key") : certificate;
    MUSTER_TRY(key);
    remote.client = {*certificate, *key};
  }
  const auto server = directory + "/servercerts/" + name + ".crt";
  if (!std::filesystem::exists(server, none)) return remote;
  const auto pinned = storage::read_file(server);
  const auto fingerprint = pinned ? tls::fingerprint_of(*pinned) : pinned;
  MUSTER_TRY(fingerprint);
  remote.fingerprint = *fingerprint;
  return remote;
}

}  // namespace muster::tools
