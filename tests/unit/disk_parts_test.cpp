#include "tools/box/qemu/disk_parts.hpp"

#include <boost/test/unit_test.hpp>

#include <cstdlib>
#include <filesystem>
#include <fstream>

BOOST_AUTO_TEST_CASE(a_missing_disk_part_is_not_restored_as_zeros) {
  namespace fs = std::filesystem;
  using muster::instances::vms::join_disk_parts;
  std::string directory = fs::temp_directory_path() / "muster-parts.XXXXXX";
  BOOST_REQUIRE(::mkdtemp(directory.data()));
  const auto disk = directory + "/root.img";
  fs::create_directory(disk + ".parts");
  std::ofstream(disk + ".parts/size") << "4096\n";
  std::ofstream(disk + ".parts/count") << "1\n";
  BOOST_TEST(!join_disk_parts(disk).ok());
  BOOST_TEST(!fs::exists(disk));

  std::ofstream(disk + ".parts/count") << "0\n";
  BOOST_TEST(join_disk_parts(disk).ok());
  BOOST_TEST(fs::file_size(disk) == 4096U);
  fs::remove_all(directory);
}
