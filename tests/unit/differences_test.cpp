#include "storage/differences/difference.hpp"
#include "storage/differences/replay.hpp"
#include "storage/differences/steps.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>
#include <linux/magic.h>
#include <random>
#include <set>
#include <sstream>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <thread>

namespace {

using namespace muster;
using namespace muster::storage;
namespace fs = std::filesystem;

/// Returns a text that describes everything that must be equal in two directory trees. Does not use
/// the code under test.
std::string describe_tree(const fs::path& root) {
  std::set<fs::path> all{root};
  for (const auto& one : fs::recursive_directory_iterator(root)) all.insert(one.path());
  std::map<ino_t, std::string> first;
  std::ostringstream out;
  for (const auto& path : all) {
    struct stat about{};
    ::lstat(path.c_str(), &about);
    const auto name = path.lexically_relative(root).string();
    char note[16]{};
    ::lgetxattr(path.c_str(), "user.note", note, sizeof note - 1);
    out << name << ' ' << about.st_mode << ' ' << about.st_uid << ' ' << about.st_mtim.tv_sec << '.'
        << about.st_mtim.tv_nsec << ' ' << note << ' ';
    if (S_ISLNK(about.st_mode)) out << fs::read_symlink(path);
    if (!S_ISDIR(about.st_mode)) out << first.try_emplace(about.st_ino, name).first->second << ' ';
    if (S_ISREG(about.st_mode)) {
      std::ostringstream content;
      content << std::ifstream(path).rdbuf();
      out << std::hash<std::string>{}(content.str());
    }
    out << '\n';
  }
  return out.str();
}

void write_at(const fs::path& path, off_t at, const std::string& content) {
  const descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0644));
  ::lseek(file.fd, at, SEEK_SET);
  write_all(file.fd, content);
}

/// Waits one clock tick, after which file timestamps are trusted.
void let_a_tick_pass() { std::this_thread::sleep_for(std::chrono::milliseconds(30)); }

struct two_trees {
  explicit two_trees(const std::string& in = "/var/tmp") {
    auto name = in + "/differences.XXXXXX";
    above = ::mkdtemp(name.data());
    from = above / "from";
    to = above / "to";
    fs::create_directory(from);
  }
  ~two_trees() {
    std::error_code ignored;
    fs::remove_all(above, ignored);
  }

  /// Returns the stream of changes to the directory `from` since the last call.
  /// @param meanwhile runs between the first scan and the pause
  std::string difference(const std::function<void()>& meanwhile = [] {}) {
    std::string bytes;
    frame_writer out([&](std::string_view some) { return !bytes.append(some).empty(); });
    const auto hold = [&](const std::function<status()>& work) {
      ++pauses;
      meanwhile();
      return work();
    };
    BOOST_REQUIRE(write_difference({{"tree", from}}, list, out, pause_options{hold, above}).ok());
    BOOST_REQUIRE(out.end());
    return bytes;
  }

  status replay(const std::string& bytes, bool is_again = false) const {
    const descriptor file(::memfd_create("steps", 0));
    write_all(file.fd, bytes);
    ::lseek(file.fd, 0, SEEK_SET);
    frame_reader in(file.fd);
    return replay_difference(in,
                             {[&](const std::string&) { return result<std::string>(to.string()); },
                              [] { return ok(); }, is_again});
  }

  /// Syncs `from` to `to`, checks that both directories are equal, and returns the stream's size.
  std::size_t sync_and_compare() {
    const auto bytes = difference();
    BOOST_REQUIRE(replay(bytes).ok());
    BOOST_REQUIRE_EQUAL(describe_tree(from), describe_tree(to));
    return bytes.size();
  }

  /// Attempts a random change in the directory `from`, and ignores failures. Uses few names, so
  /// that a name often changes its file type.
  void change(std::mt19937& random) const {
    const auto any = [&] {
      auto path = from;
      do path /= std::string(1, static_cast<char>('a' + random() % 3));
      while (fs::is_directory(fs::symlink_status(path)) && random() % 4 != 0);
      return path;
    };
    const auto path = any();
    const auto n = static_cast<unsigned>(random() % 20'000);
    std::error_code failed;
    switch (random() % 14) {
      case 0:
        fs::remove_all(path, failed);
        break;
      case 1:
        fs::create_directory(path, failed);
        break;
      case 2:
        fs::rename(path, any(), failed);
        break;
      case 3:
        fs::create_symlink("nowhere", path, failed);
        break;
      case 4:
        fs::resize_file(path, n, failed);
        break;
      case 5:
        ::chmod(path.c_str(), 0700 | (n & 07077));
        break;
      case 6:
        ::lsetxattr(path.c_str(), "user.note", "written", n % 8, 0);
        break;
      case 7:
        ::lremovexattr(path.c_str(), "user.note");
        break;
      case 8:
        (void)!::lchown(path.c_str(), n, n);
        break;
      case 9:
        ::mkfifo(path.c_str(), 0600);
        break;
      case 10:
      case 11:
        fs::create_hard_link(any(), path, failed);
        break;
      default:
        write_at(path, n, std::string(random() % 9000, static_cast<char>(random() % 3)));
    }
  }

  fs::path above;
  fs::path from;
  fs::path to;
  tree_list list = new_list();
  int pauses = 0;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(random_changes_reach_the_replica_even_if_replayed_twice, two_trees) {
  std::mt19937 random(1);
  const auto some = [&] {
    for (auto left = random() % 12; left != 0; --left) change(random);
  };
  for (int sync = 0; sync < 1000; ++sync) {
    some();
    if (sync % 20 == 0) let_a_tick_pass();
    if (sync % 50 == 49) list = *list_trees({{"tree", to}});
    const auto bytes = difference(some);
    for (const bool is_again : {false, true}) {
      const auto done = replay(bytes, is_again);
      BOOST_REQUIRE_MESSAGE(done.ok(), sync << ": " << (done ? "" : done.error().detail));
      BOOST_REQUIRE_EQUAL(describe_tree(from), describe_tree(to));
    }
  }
  BOOST_TEST(pauses > 0);
}

BOOST_FIXTURE_TEST_CASE(sync_preserves_hard_links_between_symlinks_and_between_fifos, two_trees) {
  fs::create_symlink("nowhere", from / "link");
  BOOST_REQUIRE(::mkfifo((from / "fifo").c_str(), 0600) == 0);
  sync_and_compare();
  for (const std::string name : {"link", "fifo"})
    fs::create_hard_link(from / name, from / (name + "2"));
  sync_and_compare();
  ::chmod((from / "fifo2").c_str(), 0640);
  sync_and_compare();
  BOOST_TEST(fs::hard_link_count(to / "fifo") == 2U);
}

BOOST_FIXTURE_TEST_CASE(only_blocks_that_differ_are_sent, two_trees) {
  write_at(from / "large", 0, std::string(8U << 20, 'x'));
  write_at(from / "large", 32 << 20, "behind a hole");
  let_a_tick_pass();
  BOOST_TEST(sync_and_compare() < (8U << 20) * 101 / 100);
  BOOST_TEST(sync_and_compare() == 16U);  // only the end marker is sent
  struct statfs disk{};
  ::statfs(above.c_str(), &disk);
  const std::set<long> believed{EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC};
  BOOST_TEST(pauses == (believed.contains(disk.f_type) ? 0 : 2));
  for (off_t n = 0; n < 100; ++n) write_at(from / "large", n << 16, std::string(4096, 'y'));
  BOOST_TEST(sync_and_compare() < 101U * 4096);
}

BOOST_FIXTURE_TEST_CASE(changes_without_a_new_timestamp_are_detected, two_trees) {
  write_at(from / "file", 0, "first");
  const descriptor file(::open((from / "file").c_str(), O_RDWR));
  auto* mapped = static_cast<char*>(::mmap(nullptr, 5, PROT_WRITE, MAP_SHARED, file.fd, 0));
  for (const char letter : {'a', 'b', 'c'}) {
    *mapped = letter;
    let_a_tick_pass();
    sync_and_compare();
  }
  ::munmap(mapped, 5);
  const auto before = fs::last_write_time(from / "file");
  write_at(from / "file", 0, "other");
  fs::last_write_time(from / "file", before);
  sync_and_compare();
}

BOOST_AUTO_TEST_CASE(changes_to_mapped_files_on_tmpfs_are_detected) {
  two_trees trees("/dev/shm");
  write_at(trees.from / "file", 0, "first");
  const descriptor file(::open((trees.from / "file").c_str(), O_RDWR));
  auto* mapped = static_cast<char*>(::mmap(nullptr, 5, PROT_WRITE, MAP_SHARED, file.fd, 0));
  for (const char letter : {'a', 'b'}) {
    *mapped = letter;
    let_a_tick_pass();
    trees.sync_and_compare();
  }
  ::munmap(mapped, 5);
}

// NOLINTBEGIN(misc-const-correctness): clang-tidy 16 takes variables for constant that change here
BOOST_FIXTURE_TEST_CASE(replay_does_not_follow_a_symlink_out_of_its_directory, two_trees) {
  for (const auto& directory : {above / "outside", from / "d"}) {
    fs::create_directory(directory);
    for (const char* name : {"x", "y"}) write_at(directory / name, 0, "mine");
  }
  sync_and_compare();
  const auto outside = describe_tree(above / "outside");
  fs::remove(from / "d/x");
  write_at(from / "d/y", 0, "else");
  const auto bytes = difference();
  fs::remove_all(to / "d");
  fs::create_symlink(above / "outside", to / "d");
  BOOST_TEST(replay(bytes, true).ok());
  for (const char* name : {"../outside", ".."}) {
    std::string forged;
    frame_writer out([&](std::string_view some) { return !forged.append(some).empty(); });
    BOOST_TEST(write_step(write_step(out, step::tree).text("tree"), step::gone).text(name).end());
    BOOST_TEST(!replay(forged).ok());
  }
  BOOST_TEST(describe_tree(above / "outside") == outside);
}

BOOST_FIXTURE_TEST_CASE(damaged_or_truncated_change_stream_is_refused, two_trees) {
  write_at(from / "file", 0, "content");
  const auto bytes = difference();
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    auto damaged = bytes;
    damaged[at] ^= 1;
    BOOST_TEST(!replay(damaged).ok());
    BOOST_TEST(!replay(bytes.substr(0, at)).ok());
  }
}

BOOST_FIXTURE_TEST_CASE(paths_longer_than_path_max_are_synced, two_trees) {
  const auto descend = [](const fs::path& root, int depth, bool makes) {
    const std::string name(200, 'n');
    int at = ::open(root.c_str(), O_RDONLY);
    for (; depth != 0; --depth) {
      const descriptor last(at);
      if (makes) ::mkdirat(at, name.c_str(), 0700);
      at = ::openat(at, name.c_str(), O_RDONLY);
    }
    return descriptor(at).fd >= 0;
  };
  BOOST_TEST(descend(from, 30, true));
  BOOST_TEST(replay(difference()).ok());
  BOOST_TEST(descend(to, 30, false));
  BOOST_TEST(descend(from, 401, true));
  BOOST_TEST(list_trees({{"tree", from}}).error().detail.ends_with("400 levels deep"));
  BOOST_TEST(remove_below(AT_FDCWD, above));
}
// NOLINTEND(misc-const-correctness)
