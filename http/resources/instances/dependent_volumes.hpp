#pragma once
#include "actors/workflows/instances/copies.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "http/routing/api.hpp"

/// The dependent volumes in copies and backups of instances. Implemented in ../volumes, which knows
/// the format of volumes.
namespace muster::http {

/// The dependent volumes of a new instance. They do not exist while the request is validated, so
/// planning takes their disks out of the instance, and `create` puts the disks back.
class new_dependent_volumes {
public:
  status plan_copies(api& a, const request& r, const state_view& s,
                     const workflows::copy_source& from, instance& i);
  /// @param config the configuration in the index of the backup `file`
  status plan_imports(const state_view& s, const json_object& config, const std::string& file,
                      instance& i);
  /// Makes the devices of one of the instance's snapshots refer to the new volumes.
  void redirect(device_map& devices) const;
  /// Creates the volumes, then the instance. Deletes the volumes if the instance is not created.
  status create(const workflows::context& ctx, const workflows::caller& by, instance i,
                const std::function<status(const instance&)>& create_instance) const;

private:
  struct planned {
    volume row;
    std::vector<volume_snapshot> snapshots;
    workflows::volume_filler fill;
  };
  status add(const state_view& s, instance& i, const std::string& device, planned next);

  device_map disks_;
  std::vector<planned> all_;
};

instance without_dependent_disks(instance i);

/// Adds the field `dependent_volumes` to the configuration in the index of a backup.
void describe_dependent_volumes(json_writer& w, const state_view& s, const instance& i,
                                bool with_snapshots);
std::vector<workflows::packed_volume> plan_dependent_backups(api& a, const state_view& s,
                                                             const instance& i,
                                                             bool with_snapshots);

}  // namespace muster::http
