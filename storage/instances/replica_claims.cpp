#include "storage/instances/replica_claims.hpp"

#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/threads/resource_lock.hpp"

#include <chrono>
#include <filesystem>
#include <format>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* forgotten_mark_name = "/forgotten";

std::string claims_directory(const std::string& data_dir) {
  return data_dir + paths::provenance + "/replicas";
}

std::string claim_path(const std::string& data_dir, const std::string& claim) {
  return claims_directory(data_dir) + "/of-" + claim;
}

std::string claim_line(std::uint64_t volume) { return std::format("volume {}\n", volume); }

}  // namespace

std::string claim_name(const std::string& store, const std::string& instance) {
  return instance + "-" + std::filesystem::path(store).filename().string();
}

status note_replica_claim(const std::string& data_dir, const std::string& claim,
                          const std::vector<std::uint64_t>& volumes) {
  const auto path = claim_path(data_dir, claim);
  const storage::resource_lock alone(storage::lock_kind::record_file, path,
                                     storage::brief_lock_timeout);
  MUSTER_TRY(alone);
  const auto before = storage::read_file(path);
  auto text = before ? *before : std::string{};
  for (const auto id : volumes)
    if (!text.contains(claim_line(id))) text += claim_line(id);
  if (before && *before == text) return ok();
  std::error_code reported_by_the_write;
  if (std::filesystem::create_directories(claims_directory(data_dir), reported_by_the_write))
    MUSTER_TRY(storage::sync_directory(data_dir + paths::provenance));
  return storage::write_file_durably(path, text);
}

bool has_replica_claim(const std::string& data_dir, const std::string& claim,
                       std::uint64_t volume) {
  const auto text = storage::read_file(claim_path(data_dir, claim));
  return text && (volume == 0 || text->contains(claim_line(volume)));
}

status mark_forgotten(const std::string& store) {
  return is_forgotten(store) ? ok() : storage::write_file_durably(store + forgotten_mark_name, "");
}

bool is_forgotten(const std::string& store) {
  return ::access((store + forgotten_mark_name).c_str(), F_OK) == 0;
}

status unmark_forgotten(const std::string& store) {
  std::error_code failed;
  if (std::filesystem::remove(store + forgotten_mark_name, failed))
    return storage::sync_directory(store);
  if (!failed) return ok();
  return fail(errc::refused,
              "Failed to remove " + store + forgotten_mark_name + ": " + failed.message());
}

void prune_replica_claims(const std::string& data_dir, const std::set<std::string>& stored) {
  std::set<std::string> wanted;
  for (const auto& claim : stored) wanted.insert(claim_path(data_dir, claim));
  const auto oldest_kept = std::filesystem::file_time_type::clock::now() - std::chrono::hours(1);
  std::error_code tried_again_later;
  for (const auto& entry :
       std::filesystem::directory_iterator(claims_directory(data_dir), tried_again_later))
    if (!wanted.contains(entry.path()) && entry.last_write_time(tried_again_later) < oldest_kept)
      std::filesystem::remove(entry.path(), tried_again_later);
}

}  // namespace muster::instances
