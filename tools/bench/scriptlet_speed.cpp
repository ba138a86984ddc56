#include "actors/scheduler/scriptlet/interpreter.hpp"

#include <cstdio>
#include <cstdlib>
#include <sys/resource.h>

/// muster-scriptlet-bench: decisions a second of a scriptlet that looks at all members,
/// and of one that asks for the state of each; beside them the bare scan of the same values.
namespace {

using namespace muster;

constexpr const char* by_fields = R"(
def instance_placement(request, candidate_members):
    best = None
    for m in candidate_members:
        if m.status == "Online" and (best == None or m.server_name > best):
            best = m.server_name
    set_target(best)
)";

constexpr const char* by_states = R"(
def instance_placement(request, candidate_members):
    best, most = None, -1
    for m in candidate_members:
        free = get_cluster_member_state(m.server_name).sysinfo.free_ram
        if m.status == "Online" and free > most:
            best, most = m.server_name, free
    set_target(best)
)";

struct fleet {
  std::string members = "[";
  std::string states = "{";
  std::vector<std::uint64_t> free;

  explicit fleet(int count) {
    for (int i = 0; i < count; ++i) {
      char text[700];
      const auto ram = (1ULL << 34) + static_cast<std::uint64_t>(i) * 7919 % 100'003 * 4096;
      free.push_back(ram);
      std::snprintf(text, sizeof text,
                    R"(%s{"roles":["database"],"failure_domain":"default","description":"",)"
                    R"("config":{"scheduler.instance":"all"},"groups":["default"],)"
                    R"("server_name":"n%04d","url":"https://10.0.%d.%d:8443","database":true,)"
                    R"("status":"Online","message":"Fully operational","architecture":"x86_64"})",
                    i ? "," : "", i, i / 250, i % 250 + 1);
      members += text;
      std::snprintf(text, sizeof text,
                    R"(%s"n%04d":{"sysinfo":{"uptime":100,"load_averages":[0.1,0.2,0.3],)"
                    R"("total_ram":68719476736,"free_ram":%llu,"shared_ram":0,"buffered_ram":1,)"
                    R"("total_swap":0,"free_swap":0,"processes":300},"storage_pools":{"default":)"
                    R"({"space":{"used":1,"total":9},"inodes":{"used":1,"total":9}}}})",
                    i ? "," : "", i, static_cast<unsigned long long>(ram));
      states += text;
    }
    members += "]";
    states += "}";
  }
};

/// Of the processor, with the helper's once it has ended: others may use it, too.
double seconds_used() {
  double all = 0;
  for (const int who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
    rusage used{};
    ::getrusage(who, &used);
    for (const auto& t : {used.ru_utime, used.ru_stime})
      all += static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
  }
  return all;
}

double decisions_a_second(const fleet& all, const char* source, int count) {
  const auto began = seconds_used();
  {
    scriptlet::interpreter runs;
    const scriptlet::question what{
        source, R"({"name":"c1","reason":"new","project":"default","config":{}})", all.members,
        [&](const auto&, const auto&) -> result<std::string> { return all.states; },
        [](const auto&, const auto&) {}};
    for (int i = 0; i < count; ++i)
      if (const auto done = runs.run(what); !done) {
        std::printf("a decision has failed: %s\n", done.error().detail.c_str());
        std::exit(1);
      }
  }
  return count / (seconds_used() - began);
}

double scans_a_second(const fleet& all, int count) {
  volatile std::size_t best = 0;
  const auto began = seconds_used();
  for (int n = 0; n < count; ++n)
    for (std::size_t i = 0; i < all.free.size(); ++i)
      if (all.free[i] > all.free[best]) best = i;
  return count / (seconds_used() - began);
}

}  // namespace

int main() {
  std::printf("%8s %14s %14s %14s\n", "members", "by fields/s", "by states/s", "bare scan/s");
  for (const int members : {3, 100, 1000}) {
    const fleet all(members);
    const int count = 60'000 / (members + 20);
    std::printf("%8d %14.0f %14.0f %14.0f\n", members,
                decisions_a_second(all, by_fields, 5 * count),
                decisions_a_second(all, by_states, 5 * count), scans_a_second(all, 10'000 * count));
  }
}
