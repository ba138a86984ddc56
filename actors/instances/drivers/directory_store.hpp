#pragma once
#include "actors/instances/drivers/drivers.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::instances {

/// Stores root disks in pools that are directories: a container's files, or a VM's disk file, in
/// the instance's directory.
class directory_store final : public instance_store {
public:
  directory_store(std::string data_dir, std::shared_ptr<instance_processes> processes)
      : data_dir_(std::move(data_dir)), processes_(std::move(processes)) {}

  status activate_root(const container& c) override;
  result<int> serve_files(const container& c) override;
  void restore_pool_link(const container& c) const override;
  status create(const container& c) override;
  status prepare_takeover(const container& c) override;
  status create_fresh_root(const container& c, const container& before) override;
  status copy_files(const container& c, const std::string& to, const std::string& from,
                    const std::string& into) override;
  status with_temporary_copy(const container& c, const std::string& tree,
                             const std::function<status()>& read) override;
  status drop(const container& c, const std::vector<std::string>& trees) override;
  status discard_outdated_files(const container& c) override;
  status remove(const container& c) override;
  void sweep_trash(const std::string& pool) override;

  status publish(const container& c, const publish_request& what) override;
  status back_up(const container& c, const backup_request& what) override;
  status unpack_backup(const container& c, const backup_request& what) override;

  status copy_to_pool(const container& now, const container& next,
                      const std::vector<std::string>& snapshots) override;
  result<layout> layout_for(const container& c) override;
  status send(const container& c, const std::vector<std::pair<std::string, std::string>>& trees,
              const std::function<status(std::string_view)>& take) override;
  status receive_transfer(const container& c, layout how, std::uint64_t carried,
                          const part_source& give) override;
  status receive_replacement(const container& c, layout how, const std::string& own_tree,
                             const part_source& give) override;
  status send_to_server(const container& c, const backup_request& what) override;
  status receive(const container& c, const backup_request& what) override;

  status provide_unpacked_image(const container& c, object_id from) override;
  status send_image(const container& c,
                    const std::function<status(std::string_view)>& take) override;
  status receive_image(const container& c, const part_source& give) override;
  [[nodiscard]] std::vector<std::string> unpacked() const override;
  void remove_unpacked(const std::string& image, bool for_good,
                       const std::function<bool()>& is_free) override;

  result<int> files_below(const std::string& directory) override;
  std::shared_ptr<void> block_file_access(object_id id) override;

  void set_pool_status(const std::string& pool, const status& in_place, bool is_mounted) override;
  status check_pool(const std::string& pool) override;

private:
  status run(const container& c, const box::request& command);
  status run_long(const container& c, const box::request& command, const part_sink& take = {});
  /// Gives the instance a directory that is its own, with the files that have arrived for it.
  result<container_identity> take_place(const container& c);
  result<int> begin_file_server(const box::request& command);
  status set_strangers_aside(const container& c) const;
  result<container_identity> identify(const container& c);
  result<layout> layout_on(const container& c, const std::string& pool,
                           const std::string& directory);
  status unpack(const std::string& pool, const container& c);
  status make_unpacked(const std::string& pool, const std::string& image,
                       const std::function<status(const std::string&)>& fill);
  status unpack_into(const std::string& unfinished, const container& c) const;
  void remove_unfinished(const std::string& pool);
  [[nodiscard]] std::vector<std::string> pools_here() const;
  status make_directory(const container& c) const;
  status take_parcel(const container& c, layout how, const part_source& give);

  struct pool_standing {
    std::string why;  ///< it is not in its place
    bool is_mounted = false;
    bool has_mark = false;  ///< what is mounted elsewhere, and linked, has one
  };
  const std::string data_dir_;
  const std::shared_ptr<instance_processes> processes_;
  storage::shared_map<std::string, pool_standing> pools_;
  storage::shared_map<std::string, layout> layouts_;  ///< of pools
  storage::shared_map<object_id, unsigned>
      shut_;  ///< how often files were shut and opened; odd: they are shut
};

}  // namespace muster::instances
