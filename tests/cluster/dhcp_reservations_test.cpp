// Needs root, because the reservation files belong to the user of dnsmasq.
#include "actors/host/instance_devices/reservations.hpp"
#include "storage/data_layout.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>

using namespace muster;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_CASE(reserving_an_overlay_address_removes_the_stale_entry_of_that_address_only) {
  instances::container heir;
  heir.data_dir = fs::temp_directory_path() / "muster-test-XXXXXX";
  BOOST_REQUIRE(::mkdtemp(heir.data_dir.data()));
  heir.shown_name = "heir";
  heir.reservations = {{"lan", "eth0", "10:66:6a:00:00:03", "10.7.0.77", "heir"}};
  const fs::path entries = instances::reservations_folder(heir.data_dir, "lan");
  fs::create_directories(entries);
  std::ofstream(entries / "gone.eth0") << "10:66:6a:00:00:01,10.7.0.77,gone\n";
  std::ofstream(entries / "other.eth0") << "10:66:6a:00:00:02,10.7.0.78,other\n";
  // An overlay network has a router namespace. Nothing runs there, because no address is leased.
  const fs::path router = instances::router_of(heir.data_dir, "lan");
  fs::create_directories(router.parent_path());
  fs::create_symlink("/proc/self/ns/net", router);

  instances::reserve(heir);

  BOOST_TEST(fs::exists(entries / "heir.eth0"));
  BOOST_TEST(!fs::exists(entries / "gone.eth0"));
  BOOST_TEST(fs::exists(entries / "other.eth0"));
  fs::remove_all(heir.data_dir);
}
