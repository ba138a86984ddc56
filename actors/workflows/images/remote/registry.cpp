#include "actors/workflows/images/remote/registry.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/images/fetcher.hpp"
#include "actors/images/image_places.hpp"
#include "actors/node/join_token.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/workflows/images/image_copies.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/registry_logins.hpp"
#include "actors/workflows/images/remote/runtime_config.hpp"
#include "actors/workflows/staging_directory.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/listed_images.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <sys/stat.h>

namespace muster::workflows {

namespace {

using registry_arguments = std::vector<std::string>;
constexpr std::size_t config_bytes_max = std::size_t{4} << 20;
/// How many hex digits of each layer's digest are stored in the image property oci.layers.
constexpr std::size_t layer_digits = 16;
constexpr std::pair<std::string_view, const char*> architectures_of_oci[]{
    {"x86_64", "amd64"},    {"aarch64", "arm64"},      {"i686", "386"},
    {"armv7l", "arm"},      {"s390x", "s390x"},        {"ppc64le", "ppc64le"},
    {"riscv64", "riscv64"}, {"loongarch64", "loong64"}};

std::chrono::seconds registry_idle_timeout() {
  constexpr std::uint64_t usual_s = 60;
  const char* const shorter = test_wish("MUSTER_TEST_REGISTRY_SILENCE_S");
  return std::chrono::seconds(shorter ? units::number(shorter).value_or(usual_s) : usual_s);
}

/// Returns whether a manifest may contain the field anywhere, in any spelling that skopeo accepts.
bool may_have_field(const std::string& manifest, const std::string& name) {
  auto text = text_rules::lower(manifest);
  for (const char* letter : {"\\u004", "\\u005", "\\u006", "\\u007", "\\u017f", "\u017f"})
    if (text.find(letter) != std::string::npos) return true;
  return text.find('"' + name + '"') != std::string::npos;
}

/// Returns how many bytes skopeo may read and write, since skopeo itself accepts a layer of any
/// length. The limit allows for retries and for converting zstd to gzip. Schema 1 manifests state
/// no sizes, and get a fixed limit.
std::uint64_t traffic_max(const std::string& manifest) {
  constexpr std::uint64_t beside = 256U << 20;
  constexpr std::uint64_t times = 32;
  constexpr std::uint64_t without_sizes = std::uint64_t{32} << 30;
  constexpr std::int64_t layer_max = std::int64_t{1} << 40;
  const auto all = json_object::parse(manifest);
  const auto layers = all ? all->objects("layers") : std::nullopt;
  std::uint64_t bytes = 0;
  for (const auto& one : layers.value_or(std::vector<json_object>{}))
    bytes += static_cast<std::uint64_t>(std::clamp<std::int64_t>(one.number("size"), 0, layer_max));
  return layers ? beside + times * bytes : without_sizes;
}

bool is_sha256_digest(const std::string& text) {
  constexpr std::string_view prefix = "sha256:";
  return text.starts_with(prefix) && storage::is_fingerprint(text.substr(prefix.size()));
}

std::string incus_architecture(const std::string& name) {
  for (const auto& [ours, theirs] : architectures_of_oci)
    if (name == theirs) return std::string(ours);
  return name;
}

/// Returns the directory of the layer caches. Each project has its own cache, so that knowing a
/// layer's digest does not give access to another project's layer.
std::string layer_cache_directory(const std::string& data_dir) { return data_dir + paths::layers; }

/// The parsed reference to an image in an OCI registry.
struct registry_name {
  std::string host;
  std::string repository;  ///< the repository's path, prefixed with the host
  std::string version;     ///< :TAG or @DIGEST
  std::string login;       ///< USER:PASSWORD
};

result<registry_name> registry_name_of(const image_origin& from) {
  const auto at = server_at(without_password(from.server), {}, true);
  MUSTER_TRY(at);
  constexpr std::string_view letters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:@";
  const auto path = at->path + "/" + from.alias;
  if (path.find_first_not_of(letters) != std::string::npos || path.find("..") != std::string::npos)
    return fail(errc::bad_request, "invalid image name: use NAME, NAME:TAG or NAME@DIGEST");
  registry_name n;
  n.host =
      at->host_port.substr(0, at->host_port.size() - (at->host_port.ends_with(":443") ? 4 : 0));
  const auto name_end = std::min(path.find_first_of(":@"), path.size());
  n.repository = n.host + path.substr(0, name_end);
  n.version = path.substr(path.find('@') == std::string::npos ? name_end : path.find('@'));
  const auto hidden = from.server.size() - without_password(from.server).size();
  if (hidden != 0)
    n.login = text_rules::percent_decode(from.server.substr(from.server.find("//") + 2, hidden - 1),
                                         false)
                  .value_or("");
  return n;
}

/// Checks that the client may pull from the registry. Restricted clients may use only the
/// registries in `images.registries`, because skopeo follows redirects to any host.
status check_registry(const state_view& s, const image_query& query, const registry_name& n) {
  if (!supports(s, feature::application_containers))
    return fail(
        errc::unavailable,
        "members of an earlier version cannot run application containers: upgrade them first");
  if (query.of_vm) return fail(errc::bad_request, "OCI images are for containers only");
  const auto open =
      units::words(image_setting(s, {}, "images.registries", "docker.io,ghcr.io,quay.io"));
  if (query.is_near || std::find(open.begin(), open.end(), n.host) != open.end()) return ok();
  return fail(errc::forbidden, "restricted clients may not pull images from " + n.host +
                                   ": an administrator can add it to images.registries");
}

/// Converts the failure of skopeo or umoci to an error. The last line of the tool's output has the
/// cause.
failure tool_failure(const failure& why) {
  auto text = why.detail;
  text.erase(text.find_last_not_of("\"\r\n ") + 1);
  text.erase(0, text.rfind('\n') + 1);
  if (const auto at = text.find("msg=\""); at != std::string::npos) text.erase(0, at + 5);
  std::erase_if(text, [](char c) { return c < ' ' || c > '~' || c == '\\'; });
  const auto says = [&](const char* part) { return text.find(part) != std::string::npos; };
  if (says("unauthorized") || says("denied"))
    return fail(errc::forbidden,
                text + ": if it is private, name the remote as https://USER:PASSWORD@HOST");
  const auto says_any = [&](std::initializer_list<const char*> parts) {
    return std::ranges::any_of(parts, says);
  };
  // skopeo reports failures only as text.
  const bool is_away =
      why.code == errc::timed_out ||
      says_any({"pinging container registry", "toomanyrequests", "oo many requests",
                "HTTP status: 5", "StatusCode: 5", "status code from registry 5"});
  const bool is_missing = says_any(
      {"manifest unknown", "name unknown", "blob unknown", "not found", "StatusCode: 404"});
  return fail(is_away      ? errc::unavailable
              : is_missing ? errc::not_found
                           : errc::refused,
              text.substr(0, 1000));
}

/// Returns whether the OCI platform variant, such as "v1" or "v8", runs on every processor of the
/// architecture.
bool is_baseline_variant(const std::string& architecture, const std::string& variant) {
  return variant.empty() || (architecture == "x86_64" && variant == "v1") ||
         (architecture == "aarch64" && variant == "v8") ||
         (architecture == "armv7l" && variant == "v7");
}

/// Returns the entries of an OCI image index that may lead to an image for the architecture, in the
/// order of the index. Variants that need newer processors come last, the least demanding first.
std::vector<json_object> entries_for(const std::vector<json_object>& entries,
                                     const std::string& architecture) {
  std::vector<json_object> baseline;
  std::multimap<std::string, json_object> later;
  for (const auto& one : entries) {
    const auto type = one.text("mediaType");
    const auto platform = one.object("platform");
    if (!one.has("platform")) {
      if (entries.size() == 1 || type.ends_with("index.v1+json") || type.ends_with("list.v2+json"))
        baseline.push_back(one);
    } else if (platform.text("os") == "linux" &&
               incus_architecture(platform.text("architecture")) == architecture) {
      if (is_baseline_variant(architecture, platform.text("variant")))
        baseline.push_back(one);
      else
        later.emplace(platform.text("variant"), one);
    }
  }
  for (const auto& [variant, one] : later) baseline.push_back(one);
  return baseline;
}

/// One pull of an image from a registry.
class registry_pull {
public:
  registry_pull(const context& ctx, const image_query& query, registry_name name, project_id where,
                std::shared_ptr<staging_directory> place, node::operations::handle& h)
      : keep_going_([&h] {
          return h.uuid().empty() || !h.is_cancelled()
                     ? ok()
                     : fail(errc::refused, "the image pull was cancelled");
        }),
        asked_as_(name.repository + (name.version.empty() ? ":latest" : name.version)),
        ctx_(ctx),
        query_(query),
        name_(std::move(name)),
        place_(std::move(place)),
        blobs_(layer_cache_directory(ctx.server().data_dir()) + "/" + std::to_string(where.value)),
        architecture_(query.architecture.empty() ? node::machine() : query.architecture) {}

  /// Fetches the manifest that the image name refers to, and replaces the name's tag by the
  /// manifest's digest, so that the rest of the pull reads the same image. Returns the image's
  /// identifier.
  result<std::string> look_up() {
    json_writer auths;
    auths.begin_object().key("auths").begin_object();
    if (!name_.login.empty())
      auths.key(name_.host).begin_object().field("auth", node::base64(name_.login)).end_object();
    MUSTER_TRY(
        storage::write_passing_file(in("auth.json"), auths.end_object().end_object().take()));
    if (!query_.from.certificate.empty())
      MUSTER_TRY(storage::write_passing_file(in("registry.crt"), query_.from.certificate));
    const auto manifest = skopeo({"inspect", "--raw", source()}, "--cert-dir=");
    if (!manifest && manifest.error().code == errc::refused &&
        keep_going_())  // an unrecognized error is no definite refusal
      return fail(errc::unavailable, manifest.error().detail);
    MUSTER_TRY(manifest);
    if (!name_.version.starts_with('@')) name_.version = "@sha256:" + sha256_hex(*manifest);
    manifest_ = *manifest;
    return asked_as_ + " " + name_.version.substr(1) + " " + architecture_;
  }

  status make(storage::image_upload& into, image_request& w) {
    ::mkdir(layer_cache_directory(ctx_.server().data_dir()).c_str(), 0700);
    ::mkdir(blobs_.c_str(), 0700);
    MUSTER_TRY(choose_manifest());
    const auto config = download();
    MUSTER_TRY(config);
    const auto bytes = record_layers(w.properties);
    MUSTER_TRY(bytes);
    MUSTER_TRY(recompress_zstd());
    const auto runtime = unpack(*bytes);
    const auto said = runtime ? properties_in_runtime_config(*runtime) : runtime.error();
    MUSTER_TRY(said);
    box::pack_bundle pack{in("rootfs"), metadata_of(*config), *runtime};
    pack.directories = split_command(value_in(*said, "oci.volumes")).value_or(pack.directories);
    pack.directories.push_back(value_in(*said, "oci.cwd"));
    return box::run_into(pack, registry_idle_timeout(),
                         [&](std::string_view part) { return into.take(part); });
  }

private:
  [[nodiscard]] std::string in(const char* name) const { return place_->path() + "/" + name; }
  [[nodiscard]] std::string source() const {
    return "docker://" + name_.repository + name_.version;
  }

  /// Runs skopeo.
  /// @param certificates skopeo's option for the directory with the registry's certificate
  result<std::string> skopeo(registry_arguments words, const char* certificates) const {
    words.push_back("--authfile=" + in("auth.json"));
    if (!query_.from.certificate.empty()) words.push_back(certificates + place_->path());
    words.insert(words.begin(), "--tmpdir=" + place_->path());
    box::skopeo request{std::move(words), {}, place_->path(), traffic_max(manifest_)};
    if (!query_.by.url.empty())
      request.environment = {{"HTTPS_PROXY", query_.by.url}, {"NO_PROXY", query_.by.ignored}};
    auto said = box::external_output(request, registry_idle_timeout(), keep_going_);
    return said ? std::move(said) : tool_failure(said.error());
  }

  /// Follows indexes to the first manifest for the architecture.
  status choose_manifest() {
    constexpr int fetches_max = 8;
    std::vector<json_object> untried;
    for (int fetches = 0;; ++fetches) {
      const auto index = json_object::parse(manifest_);
      const auto entries = index ? index->objects("manifests") : std::nullopt;
      if (!entries || entries->empty()) break;
      const auto matching = entries_for(*entries, architecture_);
      untried.insert(untried.end(), matching.rbegin(), matching.rend());
      if (untried.empty())
        return fail(errc::not_found,
                    "the image is not available for the architecture " + architecture_);
      if (fetches == fetches_max)
        return fail(errc::bad_request,
                    "the image has more than " + std::to_string(fetches_max) + " nested indexes");
      const auto digest = untried.back().text("digest");
      untried.pop_back();
      if (!is_sha256_digest(digest))
        return fail(errc::bad_request, "the image refers to a manifest by an invalid digest");
      name_.version = "@" + digest;
      auto one = skopeo({"inspect", "--raw", source()}, "--cert-dir=");
      MUSTER_TRY(one);
      manifest_ = *std::move(one);
    }
    // Refuse manifests with external parts: skopeo would fetch any URL that the manifest names.
    if (!may_have_field(manifest_, "urls") && !may_have_field(manifest_, "manifests")) return ok();
    return fail(
        errc::bad_request,
        "the image has parts that are stored outside its registry, or nested manifest lists");
  }

  /// Downloads the layers that the project's cache lacks, and returns the image's configuration.
  /// skopeo is run as rarely as possible, because each run requests the manifest, and registries
  /// limit such requests. An image in OCI format is stored unchanged, with its configuration. An
  /// image in Docker's format loses its health check when it is converted, so an extra run fetches
  /// the original configuration.
  result<std::string> download() const {
    const auto manifest = json_object::parse(manifest_);
    const auto digest = manifest ? manifest->object("config").text("digest") : "";
    const bool is_oci = manifest && is_sha256_digest(digest) &&
                        manifest->object("config").text("mediaType") ==
                            "application/vnd.oci.image.config.v1+json" &&
                        manifest->text("mediaType").find("docker") == std::string::npos;
    auto config =
        is_oci ? std::string{} : skopeo({"inspect", "--config", "--raw", source()}, "--cert-dir=");
    MUSTER_TRY(config);
    const auto copied =
        skopeo({"copy", "--quiet", "--remove-signatures", "--retry-times=2",
                is_oci ? "--preserve-digests" : "--dest-compress-format=gzip",
                "--dest-shared-blob-dir=" + blobs_, source(), "oci:" + in("oci") + ":it"},
               "--src-cert-dir=");
    MUSTER_TRY(copied);
    return is_oci ? storage::read_file(blobs_ + "/sha256/" + digest.substr(digest.find(':') + 1),
                                       config_bytes_max)
                  : config;
  }

  /// Converts zstd layers to gzip, because umoci cannot read zstd. This pull continues with the
  /// converted copy. The cache keeps the original layers, so that later pulls find them there.
  status recompress_zstd() {
    if (manifest_.find("+zstd") == std::string::npos) return ok();
    if (::rename(in("oci").c_str(), in("zstd").c_str()) != 0 ||
        ::mkdir(in("gzip").c_str(), 0700) != 0)
      return fail(errc::refused, "Failed to prepare the conversion in " + place_->path() + ": " +
                                     std::strerror(errno));
    const auto converted =
        skopeo({"--insecure-policy", "copy", "--quiet", "--dest-compress-format=gzip",
                "--src-shared-blob-dir=" + blobs_, "--dest-shared-blob-dir=" + in("gzip"),
                "oci:" + in("zstd") + ":it", "oci:" + in("oci") + ":it"},
               "--src-cert-dir=");
    blobs_ = in("gzip");
    return converted ? ok() : status(converted.error());
  }

  /// Records the layers in the properties, and returns their total size.
  result<std::uint64_t> record_layers(string_map& properties) const {
    const auto read = [](const std::string& path) {
      const auto text = storage::read_file(path);
      return text ? json_object::parse(*text) : text.error();
    };
    const auto digest_of = [](const json_object& one) {
      const auto digest = one.text("digest");
      return digest.substr(digest.find(':') + 1);
    };
    const auto index = read(in("oci/index.json"));
    const auto named = index ? index->objects("manifests") : std::nullopt;
    if (!named || named->empty()) return fail(errc::refused, "skopeo did not produce an image");
    const auto manifest = read(blobs_ + "/sha256/" + digest_of(named->front()));
    MUSTER_TRY(manifest);
    std::uint64_t bytes = 0;
    auto& layers = properties["oci.layers"];
    for (const auto& one : manifest->objects("layers").value_or(std::vector<json_object>{})) {
      std::error_code missing;
      const auto digest = digest_of(one);
      if (storage::is_fingerprint(digest))
        bytes += std::filesystem::file_size(blobs_ + "/sha256/" + digest, missing);
      if (missing || !storage::is_fingerprint(digest))
        return fail(errc::bad_request, "the image has a layer that its registry does not hold");
      layers += (layers.empty() ? "" : ",") + digest.substr(0, layer_digits);
    }
    return bytes;
  }

  /// Unpacks the image, and returns its config.json.
  [[nodiscard]] result<std::string> unpack(std::uint64_t packed_bytes) const {
    const storage::unpack_budget budget;
    const auto most =
        std::min(budget.bytes, (std::uint64_t{1} << 30) + budget.times * packed_bytes);

    for (const registry_arguments& words :
         {registry_arguments{"raw", "unpack", "--image=/files/oci:it", "/files/rootfs"},
          registry_arguments{"raw", "runtime-config", "--image=/files/oci:it",
                             "--rootfs=/files/rootfs", "/files/config.json"}})
      if (const auto done = box::external_output(box::umoci{words, place_->path(), blobs_, most},
                                                 registry_idle_timeout(), keep_going_);
          !done)
        return fail(errc::bad_request,
                    "the image cannot be unpacked: " + tool_failure(done.error()).detail);
    return storage::read_file(in("config.json"));
  }

  [[nodiscard]] std::string metadata_of(const std::string& config) const {
    const auto architecture = incus_architecture(json_at(config, "architecture").value_or(""));
    auto properties = health_check_in(config);
    properties.merge(home_directory_in(config));
    // With the name in the metadata, each tag becomes a separate image that is updated separately.
    properties["oci.name"] = asked_as_;
    json_writer w;
    w.begin_object().field("architecture", architecture.empty() ? architecture_ : architecture);
    w.field("properties", properties);
    const auto made_ms = node::ms_of_rfc3339(json_at(config, "created").value_or(""));
    return w.field("creation_date", made_ms.value_or(0) / 1000).end_object().take();
  }

  std::function<status()> keep_going_;
  std::string asked_as_;
  std::string manifest_;
  const context& ctx_;
  const image_query& query_;
  registry_name name_;
  std::shared_ptr<staging_directory> place_;
  std::string blobs_;
  std::string architecture_;
};

/// Returns the project's newest image that satisfies `is_so`.
template <class Test>
std::optional<image> newest_image(const context& ctx, project_id where, Test is_so) {
  std::optional<image> found;
  for (auto& i : listed_images(*ctx.server().local_view(), where))
    if (is_so(i)) found = std::move(i);
  return found;
}

void report_pull_progress(node::operations::handle& h, const char* text) {
  json_writer w;
  h.set_metadata(w.begin_object().field("download_progress", text).end_object().take());
}

}  // namespace

std::string without_password(const std::string& server) {
  const auto host = server.find("//");
  if (host == std::string::npos) return server;
  const auto at = server.substr(0, server.find('/', host + 2)).rfind('@');
  return at == std::string::npos ? server : server.substr(0, host + 2) + server.substr(at + 1);
}

result<pulled_image> pull_from_registry(const context& ctx, const caller& by,
                                        const image_query& query, image_request w,
                                        node::operations::handle& h) {
  const auto name = registry_name_of(query.from);
  MUSTER_TRY(name);
  MUSTER_TRY(check_registry(*ctx.server().local_view(), query, *name));
  const auto place = staging_directory::begin(ctx.server().data_dir());
  MUSTER_TRY(place);
  registry_pull pull(ctx, query, *name, w.project, *place, h);
  const auto digest = pull.look_up();
  MUSTER_TRY(digest);
  const auto newest_pull = [&](bool is_lost) {
    return newest_image(ctx, w.project, [&](const image& i) {
      return is_from_registry(i.origin) && value_in(i.properties, "oci.digest") == *digest &&
             images::is_lost(*ctx.server().local_view(), i.fingerprint) == is_lost;
    });
  };
  const auto known = [&] { return newest_pull(false); };
  if (const auto there = known(); there && w.verifies_copies)
    (void)ctx.images().is_whole_somewhere(there->fingerprint);  // records the damaged copies
  if (auto there = known()) return pulled_image{*std::move(there)};
  report_pull_progress(h, "Getting the image from its registry");
  const storage::resource_lock alone(storage::lock_kind::image_pull,
                                     std::to_string(w.project.value), std::chrono::hours(1));
  if (!alone) return fail(errc::busy, "too many other images are being pulled: try again");
  if (auto there = known()) return pulled_image{*std::move(there)};
  auto file = storage::image_upload::begin(ctx.server().data_dir());
  MUSTER_TRY(file);
  MUSTER_TRY(pull.make(**file, w));
  w.origin = query.from;
  w.properties["oci.digest"] = *digest;
  w.properties.try_emplace("id", query.from.alias);
  w.properties.try_emplace("description", name->repository + " (OCI)");
  const auto find = [&] {
    return find_listed_image(*ctx.server().local_view(), w.project, (*file)->finish());
  };
  // The cluster may already have this image, from an earlier pull of a different manifest.
  const bool is_new = !find();
  const auto is_repaired = is_new ? result<bool>(false) : repair_image(ctx, **file);
  MUSTER_TRY(is_repaired);
  if (is_new) MUSTER_TRY(add_image(ctx, by, w, **file, h));
  if (*is_repaired) await_copies(ctx, (*file)->finish(), [](const string_map&) {});
  // A second pull need not result in the same bytes as the lost file.
  const auto lost = newest_pull(true);
  if (const auto next = find(); lost && next && w.verifies_copies)
    MUSTER_TRY(replace_image(ctx, by, *lost, *next));
  const auto made = find();
  if (!made)
    return fail(errc::unavailable, "the image was deleted immediately after it was pulled");
  return pulled_image{*made, is_new, *is_repaired};
}

result<image> pull_for_instance(const context& ctx, const caller& by, const image_query& query,
                                project_id where, node::operations::handle& h) {
  image_request w;
  w.project = where;
  w.profiles = {"default"};
  w.is_cached = true;
  w.is_trusted = !by.is_restricted();
  w.auto_update = units::is_true(
      image_setting(*ctx.server().local_view(), where, "images.auto_update_cached", "true"));
  const auto pulled = pull_from_registry(ctx, by, query, w, h);
  if (pulled) {
    const auto stored = replace_logins(ctx, by, where, query.from);
    return stored ? result<image>(pulled->row) : stored.error();
  }
  const auto earlier = newest_image(ctx, where, [&](const image& i) {
    return i.origin == query.from && architectures::can_run(query.architecture, i.architecture) &&
           !images::is_lost(*ctx.server().local_view(), i.fingerprint);
  });
  if (!earlier || pulled.error().code != errc::unavailable) return pulled.error();
  ctx.log("warning", "Using the stored copy of image " + query.from.alias +
                         ", as its registry is not available: " + pulled.error().detail);
  report_pull_progress(h, "The registry is not available: using the stored copy of the image");
  return *earlier;
}

void drop_unused_layers(const context& ctx) {
  namespace fs = std::filesystem;
  std::error_code none;  // a directory that does not exist has no layers
  auto outcome = ok();
  const auto drop = [&](const fs::path& path) {
    std::error_code why;
    fs::remove_all(path, why);
    if (why) outcome = fail(errc::refused, path.string() + ": " + why.message());
  };
  for (const auto& of :
       fs::directory_iterator(layer_cache_directory(ctx.server().data_dir()), none)) {
    std::set<std::string> used;
    const project_id where{units::number(of.path().filename().string()).value_or(0)};
    const auto alone = storage::resource_lock::if_free(storage::lock_kind::image_pull,
                                                       std::to_string(where.value));
    if (!alone) continue;
    for (const auto& i : listed_images(*ctx.server().local_view(), where))
      for (auto& layer : units::words(value_in(i.properties, "oci.layers")))
        used.insert(std::move(layer));
    if (used.empty()) drop(of.path());
    for (const auto& blob : fs::directory_iterator(of.path() / "sha256", none))
      if (!used.contains(blob.path().filename().string().substr(0, layer_digits)))
        drop(blob.path());
  }
  reconcile::record_job({"delete unused layers of OCI images"}, outcome);
}

}  // namespace muster::workflows
