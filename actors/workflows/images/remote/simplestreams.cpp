#include "actors/node/node.hpp"
#include "actors/workflows/images/remote/remote_image.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>

/// Simplestreams servers, which publish image lists as files: an index names product lists,
/// products have versions, and versions have files.
namespace muster::workflows {

namespace {

constexpr auto list_time_max = std::chrono::seconds(60);
constexpr std::size_t list_bytes_max = 64u << 20;

result<json_object> fetch_list(const web_server& at, const std::string& path) {
  const auto deadline = std::chrono::steady_clock::now() + list_time_max;
  auto answer = request_from_server(at, "/" + path, {deadline, list_bytes_max, {}});
  MUSTER_TRY(answer);
  auto list = json_object::parse(answer->body, list_bytes_max);
  if (!list)
    return fail(errc::unavailable,
                "the image server " + at.host_port + ": " + path + ": invalid content");
  return list;
}

/// Returns the architecture's name in simplestreams lists, which use Debian's names.
/// @param name empty for this host's architecture
std::string listed_architecture(const std::string& name) {
  return architectures::debian_name(name.empty() ? node::machine() : name);
}

/// The image name to find: `debian/12` with an architecture, or `debian/12/arm64`.
struct listed_name {
  std::string name;
  std::string architecture;
  bool of_vm = false;
};

bool has_name(const json_object& product, const listed_name& wanted) {
  const auto architecture = product.text("arch");
  const auto names = units::list(product.text("aliases"));
  return std::any_of(names.begin(), names.end(), [&](const std::string& n) {
    return (n == wanted.name && architecture == wanted.architecture) ||
           n + "/" + architecture == wanted.name;
  });
}

/// The files of a product version that together form one image.
struct file_set {
  std::string fingerprint;
  std::vector<std::string> files;
  std::uint64_t bytes = 0;
  bool of_vm = false;
};

/// Returns the file sets of a product version that have a fingerprint, in order of preference.
std::vector<file_set> file_sets_of(const json_object& version) {
  const auto items = version.object("items");
  std::map<std::string, json_object> by_type;
  for (const auto& name : items.names()) {
    auto item = items.object(name);
    by_type.emplace(item.text("ftype"), std::move(item));
  }
  std::vector<file_set> all;
  const auto add = [&](const std::vector<std::string>& types,
                       const std::vector<const char*>& digests) {
    file_set c;
    for (const auto& type : types) {
      const auto item = by_type.find(type);
      if (item == by_type.end()) return;
      c.files.push_back("/" + item->second.text("path"));
      c.bytes += static_cast<std::uint64_t>(item->second.number("size"));
    }
    for (const auto* digest : digests)
      if (c.fingerprint.empty()) c.fingerprint = by_type.at(types.front()).text(digest);
    c.of_vm = types.back().ends_with(".img");
    if (!c.fingerprint.empty()) all.push_back(std::move(c));
  };
  add({"incus_combined.tar.gz"}, {"sha256"});
  add({"incus.tar.xz", "squashfs"}, {"combined_squashfs_sha256"});
  add({"incus.tar.xz", "root.tar.xz"}, {"combined_rootxz_sha256", "combined_sha256"});
  add({"incus.tar.xz", "disk-kvm.img"}, {"combined_disk-kvm-img_sha256"});
  add({"incus.tar.xz", "uefi1.img"}, {"combined_uefi1-img_sha256"});
  add({"incus.tar.xz", "disk1.img"}, {"combined_disk1-img_sha256"});
  return all;
}

string_map properties_of(const json_object& product, const std::string& serial) {
  string_map all{{"serial", serial}, {"architecture", product.text("arch")}};
  for (const char* key : {"os", "release", "version", "variant"}) all[key] = product.text(key);
  all["description"] = product.text("os") + " " + product.text("release_title") + " " +
                       all["architecture"] + " (" + serial + ")";
  for (const auto& [key, value] : product.map("requirements").value_or(string_map{}))
    all["requirements." + key] = value;
  std::erase_if(all, [](const auto& one) { return one.second.empty(); });
  return all;
}

remote_image describe_version(const json_object& product, const std::string& serial,
                              const file_set& c) {
  remote_image found{{}, c.files, {}};
  found.what.fingerprint = c.fingerprint;
  found.what.size_bytes = c.bytes;
  if (c.of_vm) found.what.type = machine_type;
  found.what.architecture = architectures::kernel_name(product.text("arch"));
  found.what.properties = properties_of(product, serial);
  return found;
}

/// Returns the version names, the newest first.
std::vector<std::string> serials_of(const json_object& versions) {
  auto serials = versions.names();
  std::sort(serials.rbegin(), serials.rend());
  return serials;
}

std::optional<remote_image> find_by_name(const std::vector<json_object>& products,
                                         const listed_name& wanted) {
  for (const auto& product : products) {
    if (!has_name(product, wanted)) continue;
    const auto versions = product.object("versions");
    for (const auto& serial : serials_of(versions))
      for (const auto& c : file_sets_of(versions.object(serial)))
        if (c.of_vm == wanted.of_vm) return describe_version(product, serial, c);
  }
  return std::nullopt;
}

/// Returns the images whose fingerprint has this prefix, by fingerprint.
std::map<std::string, remote_image> find_by_fingerprint(const std::vector<json_object>& products,
                                                        const std::string& beginning) {
  std::map<std::string, remote_image> found;
  if (beginning.find_first_not_of("0123456789abcdef") != std::string::npos) return found;
  for (const auto& product : products) {
    const auto versions = product.object("versions");
    for (const auto& serial : versions.names())
      for (const auto& c : file_sets_of(versions.object(serial)))
        if (c.fingerprint.starts_with(beginning))
          found.emplace(c.fingerprint, describe_version(product, serial, c));
  }
  return found;
}

/// Returns the products of all lists that the index names.
result<std::vector<json_object>> products_at(const web_server& at) {
  auto index = fetch_list(at, "streams/v1/index.json");
  MUSTER_TRY(index);
  std::vector<json_object> all;
  const auto lists = index->object("index");
  for (const auto& list : lists.names()) {
    const auto about = lists.object(list);
    if (about.text("datatype") != "image-downloads") continue;
    const auto listed = fetch_list(at, about.text("path"));
    MUSTER_TRY(listed);
    const auto products = listed->object("products");
    for (const auto& key : products.names()) all.push_back(products.object(key));
  }
  return all;
}

}  // namespace

result<remote_image> find_in_streams(const web_server& at, const std::string& name,
                                     const std::string& architecture, bool of_vm) {
  const auto products = products_at(at);
  MUSTER_TRY(products);
  auto found = find_by_name(*products, {name, listed_architecture(architecture), of_vm});
  if (!found) {
    auto printed = find_by_fingerprint(*products, name);
    if (printed.size() > 1)
      return fail(errc::bad_request, "More than one match for the provided partial fingerprint");
    if (!printed.empty()) found = std::move(printed.begin()->second);
  }
  if (!found)
    return fail(errc::not_found,
                "The requested image couldn't be found on the server " + at.host_port);
  found->at = at;
  return *std::move(found);
}

}  // namespace muster::workflows
