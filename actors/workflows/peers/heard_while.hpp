#pragma once
#include "schemas/basic/strong.hpp"

#include <functional>
#include <list>
#include <mutex>
#include <set>
#include <thread>

namespace muster::workflows {

/// Tracks the requests that wait for each member. When a member has been silent for a while, they
/// are all aborted, instead of waiting for the full timeout of the work.
class hearing {
public:
  explicit hearing(std::function<std::set<member_id>()> online);

private:
  friend class heard_while;
  struct waiting {
    member_id of;
    std::function<void()> give_up;
    int looks_silent = 0;
  };
  void look();

  const std::function<std::set<member_id>()> online_;
  std::mutex lock_;
  std::list<waiting> all_;
  std::jthread watch_;
};

/// Registers one waiting request for the lifetime of this object.
class heard_while {
public:
  /// @param give_up must be quick; another thread calls it repeatedly
  heard_while(hearing& by, member_id of, std::function<void()> give_up);
  heard_while(const heard_while&) = delete;
  heard_while& operator=(const heard_while&) = delete;
  ~heard_while();

private:
  hearing& by_;
  std::list<hearing::waiting>::iterator at_;
};

}  // namespace muster::workflows
