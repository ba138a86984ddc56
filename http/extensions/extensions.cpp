#include "http/extensions/extensions.hpp"

#include <algorithm>

namespace muster::http {

namespace {

using std::string_view;

constexpr string_view needs_sriov =
    "It needs SR-IOV network cards. Pass a virtual function as a pci device or a physical NIC "
    "instead.";
constexpr string_view needs_infiniband =
    "It needs InfiniBand hardware. Pass the card to a VM as a pci device instead.";
constexpr string_view needs_special_gpu =
    "It needs GPUs that cannot be emulated. Use a gpu device of type physical instead.";
constexpr string_view needs_sev =
    "It needs AMD SEV processors. muster cannot encrypt the memory of a VM.";
constexpr string_view needs_criu = "It needs CRIU. Use a VM with migration.stateful instead.";
constexpr string_view needs_s3 =
    "It needs an S3 server. Run an S3 server in an instance with a volume instead.";
constexpr string_view needs_ovn =
    "It needs OVN itself, which muster's overlay networks do not use. To connect clusters, use an "
    "uplink network with BGP.";
constexpr string_view needs_storage_product =
    "It needs LINSTOR or TrueNAS. Use replicas or a ceph pool instead.";
constexpr string_view needs_openfga = "It needs OpenFGA. Grant roles with muster access instead.";
constexpr string_view needs_go =
    "It reports on Incus's Go runtime. Use the metrics of muster, or muster support, instead.";
constexpr string_view needs_nvidia =
    "It needs an NVIDIA GPU. The keys nvidia.* are passed to liblxc, but were never tried.";

/// Works, as the test shows.
constexpr api_extension offered(string_view name, string_view test) { return {name, true, test}; }
/// Is incomplete or untested, but stays announced, because clients of earlier releases check for
/// it.
constexpr api_extension retained(string_view name, string_view note) {
  return {name, true, {}, note};
}
/// Is missing, incomplete or untested, and not announced.
constexpr api_extension withheld(string_view name, string_view note, string_view refused = {}) {
  return {name, false, {}, note, refused};
}
/// Will not be offered.
constexpr api_extension excused(string_view name, string_view reason, string_view refused = {}) {
  return {name, false, {}, reason, refused};
}

constexpr api_extension extension_table[]{
#include "http/extensions/table.inc"
};

}  // namespace

std::span<const api_extension> api_extensions() { return extension_table; }

const std::vector<std::string>& announced_extensions() {
  static const auto names = [] {
    // Earlier releases announced these names, which Incus 7.0 does not have.
    std::vector<std::string> all{
        "event_lifecycle_requestor", "explicit_trust_token", "instance_allocated_cpu_time",
        "network_get_target",        "network_type",         "operation_location"};
    for (const auto& extension : extension_table)
      if (extension.is_announced) all.emplace_back(extension.name);
    return all;
  }();
  return names;
}

std::string explain_unsupported(string_view scope, string_view name, std::string otherwise) {
  const auto wanted = std::string(scope) + ":" + std::string(name);
  for (const auto& extension : extension_table)
    for (auto rest = extension.refused; !rest.empty();) {
      const auto entry = rest.substr(0, rest.find(' '));
      rest.remove_prefix(std::min(entry.size() + 1, rest.size()));
      if (entry.ends_with('.') ? wanted.starts_with(entry) : wanted == entry)
        return "\"" + std::string(name) +
               "\" is not supported: muster does not offer the API extension " +
               std::string(extension.name) + ". " + std::string(extension.note);
    }
  return otherwise;
}

std::string explain_unknown_path(const std::vector<std::string>& segments) {
  std::string message = "not found";
  for (std::size_t n = 1; n < segments.size(); ++n)
    if (n != 2 || segments[1] == "debug")  // elsewhere, this segment is the name of an object
      message = explain_unsupported("path", segments[n], std::move(message));
  return message;
}

std::string extensions_as_text() {
  std::string text;
  for (const bool is_announced : {false, true}) {
    text += is_announced ? "\n## Announced\n\n" : "\n## Not announced\n\n";
    text += std::to_string(
                std::ranges::count(extension_table, is_announced, &api_extension::is_announced)) +
            " extensions.\n\n";
    text += is_announced ? "| extension | test, or limitation |\n|---|---|\n"
                         : "| extension | reason |\n|---|---|\n";
    for (const auto& extension : extension_table) {
      if (extension.is_announced != is_announced) continue;
      const std::string file(extension.test.substr(0, extension.test.find(' ')));
      text += "| `" + std::string(extension.name) + "` | " +
              (file.empty() ? std::string(extension.note) : "`tests/" + file + "`") + " |\n";
    }
  }
  return text;
}

}  // namespace muster::http
