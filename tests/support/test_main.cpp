#define BOOST_TEST_MODULE muster
#include "schemas/basic/fault_point.hpp"

#include <boost/test/unit_test.hpp>

#include <csignal>

/// As musterd under test. A peer that is gone is an error of the write, not the end of the process.
struct as_musterd {
  as_musterd() {
    std::signal(SIGPIPE, SIG_IGN);
    muster::obeys_tests = true;
  }
};
BOOST_TEST_GLOBAL_CONFIGURATION(as_musterd);

/// The linker is asked for this, and so takes this file before Boost's `main` needs it.
extern "C" void muster_test_module() {}
