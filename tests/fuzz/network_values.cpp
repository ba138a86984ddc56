#include "tests/fuzz/fuzz.hpp"
#include "tests/fuzz/network_value_properties.hpp"

/// Passes arbitrary text to every parser of addresses, ports and names.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace muster::fuzz;
  expect(violated_property(text(data, size)).empty());
  return 0;
}
