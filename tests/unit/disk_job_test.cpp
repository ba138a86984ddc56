#include "storage/disk/disk_job.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <unistd.h>

using namespace muster;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(disk_jobs)

BOOST_AUTO_TEST_CASE(hanging_job_times_out_and_holds_only_its_own_descriptor) {
  std::array<int, 2> ends{};
  BOOST_REQUIRE(::pipe(ends.data()) == 0);
  const auto read_to_end = [ends] {
    char byte = 0;
    const bool is_isolated = ::write(ends[1], &byte, 0) < 0;
    return is_isolated && ::read(ends[0], &byte, 1) == 0 ? ok() : fail(errc::refused, "shared");
  };
  storage::disk_job job("reading a pipe", read_to_end, ends[0]);
  ::close(ends[0]);
  BOOST_CHECK(job.wait(10ms).error().code == errc::timed_out);
  BOOST_CHECK(!storage::disk_job("reading a pipe", [] { return ok(); }).wait(1min));
  ::close(ends[1]);
  BOOST_CHECK(job.wait(1min).ok());
  BOOST_CHECK(storage::disk_job("reading a pipe", [] { return ok(); }).wait(1min).ok());
}

BOOST_AUTO_TEST_SUITE_END()
