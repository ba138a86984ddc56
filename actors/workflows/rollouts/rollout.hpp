#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/revisions/exclusive_resources.hpp"

namespace muster::workflows {

/// Returns why a replica does not serve, or an empty text if it serves.
std::string why_not_serving(const state_view& s, const instance& replica);
/// Describes the failed rollout of a revision, and what to do.
std::string failure_text(const profile& p, const application_revision& failed);
/// Returns the message of the open warning of this type about the object, or an empty text.
std::string open_warning(const state_view& s, std::string_view type, const row_key& about);

/// Brings the replicas of one application to its latest revision. Runs one step at a time, each on
/// a separate thread.
class rollout {
public:
  /// Starts a step in the background. The step's result must be passed to `finish_step`.
  using step_starter = std::function<void(std::function<status()>)>;
  explicit rollout(const context& ctx, step_starter start = {})
      : ctx_(ctx), start_(std::move(start)) {}

  void reconcile(const profile& p, const application_settings& settings);
  void finish_step(const status& done);
  /// Returns whether the rollout is idle until the cluster state changes.
  [[nodiscard]] bool waits_for_change() const { return lacks_image_; }
  /// Raises the application's warning, or resolves it if the text is empty.
  void report(const profile& p, const std::string& text, bool needs_operator = false);

private:
  struct observation;
  using step_work = std::function<status(const caller&)>;

  std::optional<application_revision> target_revision(const state_view& s, const profile& p,
                                                      const application_settings& settings,
                                                      std::string& problem);
  void observe_replicas(observation& seen);
  [[nodiscard]] std::string stall_reason(const observation& seen) const;
  bool store_progress(const observation& seen, const std::string& stall);
  std::uint64_t successor_for(const observation& seen, const instance& retiring);
  step_work work_for(const observation& seen, const rollout_step& step);
  void begin(step_work work);

  const context& ctx_;
  const step_starter start_;
  bool is_in_step_ = false;
  clock::time_point not_before_;
  std::string step_failure_;
  bool step_lacks_members_ = false;  ///< the last step failed because no member could do its work
  std::size_t failed_steps_ = 0;     ///< number of consecutive failed steps
  bool adds_last_good_ = false;      ///< the current step adds a replica of the last good revision
  bool lacks_last_good_ = false;     ///< a replica of the last good revision could not be created
  bool lacks_image_ = false;         ///< the application's image is missing, and a warning says so
  /// The version hash of the revision, together with the replica count, that the failure counters
  /// and flags of this class refer to.
  std::string version_;
  std::map<std::pair<object_id, std::uint64_t>, clock::time_point> serving_since_;
  std::map<object_id, clock::time_point> awaited_since_;
  /// When each replica was last seen on an offline member. Older entries are removed.
  std::map<object_id, clock::time_point> last_offline_;
};

}  // namespace muster::workflows
