#include "tools/box/devices/proxies.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

using namespace muster::instances;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_CASE(proxy_of_a_container_that_has_already_exited_ends_by_itself) {
  const auto init = ::fork();
  if (init == 0) ::_exit(0);
  BOOST_REQUIRE(::waitpid(init, nullptr, 0) == init);
  container exited;
  exited.data_dir = "/nonexistent";
  proxy device;
  device.listen = "unix:@muster-proxy-test-" + std::to_string(::getpid());
  device.connect = "tcp:127.0.0.1:80";
  BOOST_TEST(!plug(exited, device, init, {}).ok());  // the proxy starts, but cannot be recorded

  int how = 0;
  const auto deadline = std::chrono::steady_clock::now() + 30s;
  while (::waitpid(-1, &how, WNOHANG) == 0 && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(10ms);
  BOOST_TEST(WIFSIGNALED(how));  // a proxy that has listened ends by killing its process group
}
