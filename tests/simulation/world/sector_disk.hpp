#pragma once
#include "storage/log/log_disk.hpp"
#include "tests/simulation/world/chance.hpp"

#include <map>
#include <memory>
#include <set>

namespace muster::simulation {

/// A disk in memory that keeps what was synced. Of the rest a power cut leaves any sectors of a
/// file, and the changes of names up to some point, as file systems with a journal do. What a sync
/// that has failed should have written is lost, and no later one writes it.
class sector_disk : public storage::log_disk {
public:
  static constexpr std::size_t sector_bytes = 512;

  // The world.
  /// The n-th call from now on (0: the next one) that changes something or opens a file fails so;
  /// `for_good`: and all after it. A write that fails for good leaves some of its sectors, never
  /// all.
  void set_block(std::size_t bytes) { block_bytes_ = bytes; }  ///< what is written directly
  void fail_at(std::size_t call, int error, bool for_good, std::uint64_t seed = 1);
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  /// All who had files open are gone; it works again.
  void cut_power(chance& random);
  /// One bit of what was written to some file.
  void flip(chance& random);
  /// Deletes all files durably.
  void delete_all();
  void delete_any(chance& random);
  /// Overwrites the end of a file's data with zeros. @param is_newest picks the last file with data
  void zero_end(chance& random, bool is_newest);
  void truncate_any(chance& random);

  // The calls.
  result<int> take(const std::string&) override { return -1; }
  std::vector<std::string> names_in(const std::string& folder) override;
  result<storage::file_content> read(const std::string& path) override;
  int open(const std::string& path, int flags) override;
  ssize_t write(int file, std::string_view bytes, std::size_t offset) override;
  int sync(int file) override;
  int write_back(int, std::size_t, std::size_t) override { return 0; }
  void close(int file) override { open_.erase(file); }
  int remove(const std::string& path) override;
  [[nodiscard]] std::launch makes_ahead() const override { return std::launch::deferred; }

private:
  struct content {
    std::string now;
    std::string kept;                ///< on the disk
    std::set<std::size_t> unsynced;  ///< sectors that a sync writes
  };
  using names = std::map<std::string, std::shared_ptr<content>>;
  struct opened {
    std::shared_ptr<content> file;  ///< none: the folder
    int flags = 0;
  };

  bool fails();
  /// Returns the files that have data, each with the offset at which its data ends.
  std::vector<std::pair<content*, std::size_t>> written_files();
  static void keep(content& c, std::size_t sector);

  names now_;
  std::vector<names> history_{{}};  ///< as on the disk, and after each change since
  std::map<int, opened> open_;
  int next_ = 1;
  std::size_t block_bytes_ = sector_bytes;
  std::size_t calls_left_ = 0;
  int error_ = 0;  ///< 0: none is to come
  bool fails_for_good_ = false;
  bool has_failed_ = false;
  chance torn_{1};
};

}  // namespace muster::simulation
