#include "actors/host/sftp/server.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>
#include <random>
#include <sys/stat.h>
#include <unistd.h>

namespace fs = std::filesystem;
using namespace muster::sftp;

namespace {

/// A folder of its own, and a server that has heard the hello.
struct world {
  const fs::path folder =
      fs::temp_directory_path() / ("muster-sftp-test." + std::to_string(::getpid()));
  server files;
  world() {
    fs::remove_all(folder);
    fs::create_directories(folder);
    packet_writer hello(kind::init, protocol_version);
    BOOST_REQUIRE(ask(hello).starts_with(static_cast<char>(kind::version)));
  }
  ~world() { fs::remove_all(folder); }
  world(const world&) = delete;
  world& operator=(const world&) = delete;
  [[nodiscard]] std::string at(const std::string& name) const { return (folder / name).string(); }

  std::string ask(packet_writer& packet) {
    return files.answer(std::string_view(packet.take()).substr(4)).value_or("....").substr(4);
  }
  /// Of a status.
  outcome told(packet_writer& packet) {
    const auto whole = ask(packet);
    packet_reader in(whole);
    BOOST_TEST(in.byte() == static_cast<int>(kind::status));
    in.number();
    return static_cast<outcome>(in.number());
  }
  std::string text_of(packet_writer& packet, kind wanted) {
    const auto whole = ask(packet);
    packet_reader in(whole);
    BOOST_TEST_REQUIRE(in.byte() == static_cast<int>(wanted));
    in.number();
    if (wanted == kind::name) in.number();
    return std::string(in.text());
  }
  std::string open(const std::string& name, std::uint32_t how, const attributes& first = {}) {
    packet_writer packet(kind::open, 7);
    return text_of(packet.text(at(name)).number(how).about(first), kind::handle);
  }
};

packet_writer asking(kind what) { return {what, 7}; }

}  // namespace

BOOST_AUTO_TEST_SUITE(sftp)

BOOST_AUTO_TEST_CASE(what_is_written_is_read) {
  const attributes some[]{{},
                          {.size = 1ULL << 40, .owner = {}, .mode = {}, .times = {}},
                          {.size = {}, .owner = {{1000, same_owner}}, .mode = 0644, .times = {}},
                          {.size = 3, .owner = {{1, 2}}, .mode = 0100777, .times = {{4, 5}}}};
  for (const auto& a : some) {
    packet_writer out(kind::open, 9);
    const auto bytes = out.text("a\0b").large(1ULL << 63).about(a).take();
    packet_cutter cut;
    for (const char b : bytes) cut.add({&b, 1});
    const auto packet = cut.next();
    BOOST_REQUIRE(packet);
    packet_reader in(*packet);
    BOOST_TEST(in.byte() == static_cast<int>(kind::open));
    BOOST_TEST(in.number() == 9);
    BOOST_TEST(in.text() == "a\0b");
    BOOST_TEST(in.large() == 1ULL << 63);
    BOOST_CHECK(in.about() == a);
    BOOST_TEST((in.is_good() && in.is_empty()));
  }
}

BOOST_AUTO_TEST_CASE(packets_of_no_or_too_great_length_end_the_stream) {
  for (const std::uint32_t size : {std::uint32_t{0}, std::uint32_t{packet_bytes_max + 1}, ~0U}) {
    packet_writer number(kind::status);
    packet_cutter cut;
    cut.add(std::string_view(number.number(size).take()).substr(5));
    BOOST_TEST(!cut.next());
    BOOST_TEST(cut.is_broken());
  }
  packet_cutter half;
  half.add(std::string_view("\0\0\0\5\1", 5));
  BOOST_TEST(!half.next());
  BOOST_TEST(!half.is_broken());
}

BOOST_AUTO_TEST_CASE(paths_are_cleaned_from_the_root) {
  const std::pair<const char*, const char*> table[]{
      {"", "/"},        {".", "/"}, {"/", "/"}, {"a/./b//", "/a/b"}, {"/../../etc/../x", "/x"},
      {"/a/b/..", "/a"}};
  for (const auto& [path, clean] : table) BOOST_TEST(cleaned(path) == clean);
}

BOOST_AUTO_TEST_CASE(a_file_is_made_written_and_read) {
  world w;
  const auto file = w.open("f", with::write | with::create | with::truncate,
                           {.size = {}, .owner = {}, .mode = 0640, .times = {}});
  auto write = asking(kind::write);
  BOOST_CHECK(w.told(write.text(file).large(2).text("cd")) == outcome::ok);
  write = asking(kind::write);
  BOOST_CHECK(w.told(write.text(file).large(0).text("ab")) == outcome::ok);
  auto close = asking(kind::close);
  BOOST_CHECK(w.told(close.text(file)) == outcome::ok);
  close = asking(kind::close);
  BOOST_CHECK(w.told(close.text(file)) == outcome::bad_message);
  struct stat s {};
  BOOST_REQUIRE(::stat(w.at("f").c_str(), &s) == 0);
  BOOST_TEST((s.st_mode & 07777) == 0640);
  const auto again = w.open("f", with::read);
  auto read = asking(kind::read);
  BOOST_TEST(w.text_of(read.text(again).large(1).number(100), kind::data) == "bcd");
  read = asking(kind::read);
  BOOST_CHECK(w.told(read.text(again).large(4).number(100)) == outcome::end_of_file);
  // Who opens it again with other attributes does not change them.
  w.open("f", with::write | with::create, {.size = {}, .owner = {}, .mode = 0777, .times = {}});
  BOOST_REQUIRE(::stat(w.at("f").c_str(), &s) == 0);
  BOOST_TEST((s.st_mode & 07777) == 0640);
}

BOOST_AUTO_TEST_CASE(new_directory_gets_the_umask_and_inherits_the_setgid_bit) {
  world w;
  BOOST_REQUIRE(::chmod(w.at(".").c_str(), 02775) == 0);
  auto make = asking(kind::mkdir);
  BOOST_CHECK(w.told(make.text(w.at("d")).about({{}, {}, 0777, {}})) == outcome::ok);
  struct stat s {};
  BOOST_REQUIRE(::stat(w.at("d").c_str(), &s) == 0);
  BOOST_TEST((s.st_mode & 02722) == 02700);
}

BOOST_AUTO_TEST_CASE(what_is_no_file_is_not_opened) {
  world w;
  BOOST_REQUIRE(::mkfifo(w.at("pipe").c_str(), 0600) == 0);
  fs::create_symlink("/dev/zero", w.at("device"));
  fs::create_directory(w.at("folder"));
  for (const char* name : {"pipe", "device", "folder", "none/f"}) {
    auto open = asking(kind::open);
    const auto how = with::write | with::create;
    BOOST_TEST_CONTEXT(name)
    BOOST_CHECK(w.told(open.text(w.at(name)).number(how).about({})) != outcome::ok);
  }
}

BOOST_AUTO_TEST_CASE(a_folder_is_listed_in_parts) {
  world w;
  constexpr std::size_t files = 300;
  for (std::size_t i = 0; i < files; ++i) std::ofstream(w.at(std::to_string(i))) << i;
  auto open = asking(kind::opendir);
  const auto folder = w.text_of(open.text(w.folder.string()), kind::handle);
  std::size_t names = 0;
  for (;;) {
    auto more = asking(kind::readdir);
    const auto whole = w.ask(more.text(folder));
    packet_reader in(whole);
    if (in.byte() != static_cast<int>(kind::name)) break;
    in.number();
    names += in.number();
  }
  BOOST_TEST(names == files + 2);
}

BOOST_AUTO_TEST_CASE(links_folders_and_new_names) {
  world w;
  auto link = asking(kind::symlink);
  BOOST_CHECK(w.told(link.text("to/nowhere").text(w.at("l"))) == outcome::ok);
  auto read = asking(kind::readlink);
  BOOST_TEST(w.text_of(read.text(w.at("l")), kind::name) == "to/nowhere");
  auto make = asking(kind::mkdir);
  BOOST_CHECK(w.told(make.text(w.at("d")).about({})) == outcome::ok);
  auto rename = asking(kind::rename);
  BOOST_CHECK(w.told(rename.text(w.at("l")).text(w.at("d"))) == outcome::failure);
  auto remove = asking(kind::remove);
  BOOST_CHECK(w.told(remove.text(w.at("d"))) != outcome::ok);
  remove = asking(kind::rmdir);
  BOOST_CHECK(w.told(remove.text(w.at("d"))) == outcome::ok);
  auto look = asking(kind::stat);
  BOOST_CHECK(w.told(look.text(w.at("d"))) == outcome::no_such_file);
  look = asking(kind::lstat);
  BOOST_CHECK(w.told(look.text(std::string_view("/\0x", 3))) == outcome::bad_message);
}

/// Each kind with nothing, with pieces of what it wants, and with noise: an answer, or the end.
BOOST_AUTO_TEST_CASE(damaged_packets_do_nothing) {
  world w;
  const auto before = fs::current_path();
  fs::current_path(w.folder);  // some packets are whole
  std::mt19937 chance(1);
  const auto file = w.open("f", with::write | with::create);
  for (int what = 2; what < 256; ++what) {
    packet_writer whole(static_cast<kind>(what), 7);
    const auto bytes = whole.text(file).large(1).text("xy").take().substr(4);
    for (std::size_t size = 5; size < bytes.size(); ++size) {
      const auto answer = w.files.answer(std::string_view(bytes).substr(0, size));
      BOOST_REQUIRE(answer);
      BOOST_TEST(answer->size() > 8);
    }
    std::string noise = bytes.substr(0, 5);
    for (int i = 0; i < 64; ++i) noise += static_cast<char>(chance());
    BOOST_TEST(w.files.answer(noise).has_value());
  }
  for (const std::string_view nothing : {"", "\1", "\3\0\0"}) BOOST_TEST(!w.files.answer(nothing));
  BOOST_TEST(!w.files.answer(std::string_view("\1\0\0\0\3", 5)).has_value());  // a second hello
  fs::current_path(before);
}

BOOST_AUTO_TEST_CASE(who_says_no_hello_is_not_heard) {
  server files;
  BOOST_TEST(!files.answer(std::string_view("\x11\0\0\0\1\0\0\0\1/", 10)));
}

BOOST_AUTO_TEST_SUITE_END()
