#include "actors/state/device_pool.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/intent.hpp"

namespace muster::state {

device_pool::device_pool(const state_view& s, member_id on, device_usage counted, object_id except)
    : devices_(s.row<device_report>({}, {on.value}).value_or(device_report{}).devices) {
  if (counted == device_usage::ignored || devices_.empty()) return;
  const auto users = s.referring<instance>(by_id(table::member, on));
  for (const auto& user : users)
    for (const auto& [address, name] : user.claims) claimed_.insert(address);
  for (const auto& user : users) {
    if (user.head.id == except || !user.claims.empty()) continue;
    const bool is_active =
        intent_of(user) != power::stopped || user.status == instance_status::running;
    const auto usage = !is_active         ? device_usage::configured
                       : is_machine(user) ? device_usage::starting
                                          : device_usage::current;
    if (usage > counted) continue;
    // One missing device must not hide the others, which a running container still uses.
    const auto request = device_request_of(s, user);
    for (const auto& device : request.devices) reserve({{device}, request.is_exclusive});
  }
  for (const auto& user : users)
    for (const auto& [address, name] : user.claims)
      if (user.head.id == except) claimed_.erase(address);
}

std::string device_pool::obstacle(const host_device& candidate, bool is_exclusive) const {
  const bool is_pci = candidate.kind != "usb";
  // The devices of an IOMMU group can only leave the host together.
  for (const auto& other : devices_) {
    const bool is_itself = other.address == candidate.address;
    if (!is_itself && (candidate.iommu_group.empty() || other.iommu_group != candidate.iommu_group))
      continue;
    const auto subject =
        is_itself ? std::string{} : "shares its IOMMU group with " + other.address + ", which ";
    if (claimed_.contains(other.address) || (is_exclusive && shared_.contains(other.address)))
      return subject + "is in use by another instance";
    // Containers can share a GPU with the host.
    if (!other.host_use.empty() && (is_exclusive || !is_pci))
      return subject + "is in use by the host (" + other.host_use + ")";
  }
  if (is_pci && is_exclusive && candidate.iommu_group.empty())
    return "is in no IOMMU group (enable the IOMMU in the firmware and the kernel)";
  return is_pci && !is_exclusive && candidate.number.empty() ? "has no graphics driver on the host"
                                                             : "";
}

/// Adds the host devices for one device of an instance to `chosen`. A VM gets one PCI device; in
/// all other cases, an instance gets every match.
status device_pool::select(const std::string& name, const string_map& device, bool is_exclusive,
                           string_map& chosen) const {
  constexpr std::size_t reasons_bytes_max = 300;
  const bool takes_one = is_exclusive && selects_pci(device);
  std::string reasons;
  bool is_found = false;
  for (const auto& candidate : devices_) {
    if (!selects(device, candidate) || (is_found && takes_one)) continue;
    const auto why = takes_one && chosen.contains(candidate.address)
                         ? "is in use by another device of the instance"
                         : obstacle(candidate, is_exclusive);
    if (why.empty()) {
      chosen.try_emplace(candidate.address, name);
      is_found = true;
    } else if (reasons.size() < reasons_bytes_max) {
      reasons += (reasons.empty() ? "" : ", ") + candidate.address + " " + why;
    }
  }
  if (is_found || !is_required_hardware(device)) return ok();
  return fail(errc::refused,
              reasons.empty() ? "no hardware matches device " + in_quotes(name)
                              : "no free hardware for device " + in_quotes(name) + ": " + reasons);
}

result<string_map> device_pool::take(const device_request& request) {
  // The devices with the fewest matches choose first.
  std::set<std::pair<std::ptrdiff_t, std::string>> order;
  for (const auto& named : request.devices)
    order.emplace(std::ranges::count_if(
                      devices_, [&](const host_device& one) { return selects(named.second, one); }),
                  named.first);
  string_map chosen;
  for (const auto& [matches, name] : order)
    MUSTER_TRY(select(name, request.devices.at(name), request.is_exclusive, chosen));
  for (const auto& [address, name] : chosen)
    (request.is_exclusive ? claimed_ : shared_).insert(address);
  return chosen;
}

std::string device_obstacle(const state_view& s, const instance& row, member_id on,
                            device_usage counted) {
  const auto request = device_request_of(s, row);
  if (request.devices.empty()) return {};
  const auto taken = device_pool(s, on, counted, row.head.id).take(request);
  return taken ? "" : taken.error().detail;
}

}  // namespace muster::state
