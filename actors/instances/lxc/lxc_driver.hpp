#pragma once
#include "actors/instances/instance_driver.hpp"
#include "actors/instances/lxc/container_watch.hpp"

#include <mutex>

namespace muster::instances {

/// Containers, by liblxc in helper processes.
class lxc_driver : public instance_driver {
public:
  explicit lxc_driver(std::string data_dir) : data_dir_(std::move(data_dir)), watch_(data_dir_) {}

  [[nodiscard]] std::pair<std::string, std::string> program() const override;

  void restore_pool_link(const container& c) const override;
  status create(const container& c) override;
  status start(const container& c) override;
  status stop(const container& c, bool force, int timeout_s) override;
  status freeze(const container& c, bool on) override;
  status limit(const container& c) override;
  status apply_devices(const container& c) override;
  [[nodiscard]] bool has_devices(const container& c) const override;
  status clean_up(const container& c) override;
  status publish(const container& c, const publish_request& what) override;
  status copy_files(const container& c, const std::string& to, const std::string& from,
                    const std::string& into) override;
  status provide_unpacked_image(const container& c, object_id from) override;
  status create_fresh_root(const container& c, const container& before) override;
  status copy_to_pool(const container& now, const container& next,
                      const std::vector<std::string>& snapshots) override;
  status unpack_backup(const container& c, const backup_request& what) override;
  status send_to_server(const container& c, const backup_request& what) override;
  status receive(const container& c, const backup_request& what) override;
  status drop(const container& c, const std::vector<std::string>& trees) override;
  status back_up(const container& c, const backup_request& what) override;
  status send(const container& c, const std::vector<std::pair<std::string, std::string>>& trees,
              const std::function<status(std::string_view)>& take) override;
  result<layout> layout_for(const container& c) override;
  status receive_transfer(const container& c, layout how, std::uint64_t carried,
                          const part_source& give) override;
  status receive_replacement(const container& c, layout how, const std::string& own_tree,
                             const part_source& give) override;
  status send_image(const container& c,
                    const std::function<status(std::string_view)>& take) override;
  status receive_image(const container& c, const part_source& give) override;
  status discard_outdated_files(const container& c) override;
  status remove(const container& c) override;
  void sweep_trash() override;
  result<int> files(const container& c) override;
  result<int> files_below(const std::string& folder) override;
  std::shared_ptr<void> block_file_access(object_id id) override;
  result<pid_t> exec(const container& c, const exec_spec& what, const child_io& io) const override;

  void kill(object_id id) const override;
  [[nodiscard]] status kill_and_wait(object_id id) const override;

  [[nodiscard]] std::map<object_id, found> observe() override { return watch_.observe(); }
  [[nodiscard]] std::optional<usage> use_of(object_id id) const override {
    return watch_.use_of(id);
  }
  [[nodiscard]] pid_t pid_of(object_id id) const override { return watch_.pid_of(id); }
  [[nodiscard]] std::vector<std::string> unpacked() const override;
  void remove_unpacked(const std::string& image, bool for_good,
                       const std::function<bool()>& is_free) override;
  void set_pool_status(const std::string& pool, const status& in_place, bool is_mounted) override;

  status check_pool(const std::string& pool) override;

  void rebalance_cpus(const std::map<object_id, string_map>& configs) override;
  [[nodiscard]] std::string lxcfs_generation() const override;

protected:
  /// It has a directory that is its own, with what has come for it.
  result<container_identity> take_place(const container& c);
  [[nodiscard]] const std::string& data_dir() const { return data_dir_; }

private:
  result<int> begin_file_server(const std::string& verb, const helper_wish& w);
  [[nodiscard]] std::optional<process_mark> init_of(object_id id) const;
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
  std::shared_ptr<std::mutex> lock_of(const std::string& tree);
  status make_directory(const container& c) const;
  status run(const std::string& verb, const container& c, string_map options,
             std::chrono::milliseconds deadline);
  status take_parcel(const container& c, layout how, const part_source& give);
  status run_long(const std::string& verb, const helper_wish& w,
                  const std::function<status(std::string_view)>& take);

  struct pool_standing {
    std::string why;  ///< it is not in its place
    bool is_mounted = false;
    bool has_mark = false;  ///< what is mounted elsewhere, and linked, has one
  };
  const std::string data_dir_;
  mutable container_watch watch_;
  std::mutex lock_;
  std::map<std::string, std::shared_ptr<std::mutex>> tree_locks_;  ///< of unpacked images, by path
  std::map<std::string, pool_standing> pools_;
  std::map<std::string, layout> layouts_;  ///< of pools
  std::map<object_id, unsigned>
      shut_;  ///< how often files were shut and opened; odd: they are shut
};

}  // namespace muster::instances
