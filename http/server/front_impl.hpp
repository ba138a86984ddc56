#pragma once
#include "http/message/envelope.hpp"
#include "http/server/connection.hpp"
#include "http/server/front.hpp"
#include "http/server/listen.hpp"
#include "http/server/quick_request.hpp"
#include "http/server/request_server.hpp"
#include "http/server/worker_pool.hpp"
#include "schemas/records.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/channel.hpp"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>
#include <unordered_map>
#include <variant>

namespace muster::http {

using connection_ptr = std::shared_ptr<connection>;

/// What the limit of this process leaves for connections.
std::size_t connections_max();

/// A library's exception becomes an answer; ours are results.
response safely(const std::function<response()>& make);

struct listener {
  int fd = -1;
  std::shared_ptr<tls::server_contexts> shown{};  ///< null: unix socket
  std::string address{};
  std::optional<clock::time_point> pauses_until{};  ///< no descriptor was left
  bool only_metrics = false;
  std::shared_ptr<const storage::descriptor> held{};  ///< closes the socket
};

/// Ends the front's wait for its sockets. @param waker the result of `front_state::waker`
void wake(const storage::descriptor& waker);

/// The state of the HTTP front. Only the front's actor uses it, except for the functions that are
/// marked for workers. A worker owns its connection while `is_busy` is set, and reports with
/// `give`.
///
/// front.cpp has the listeners, the admission and the stop, front_loop.cpp the requests, and
/// front_worker.cpp what workers do.
class front_state {
public:
  explicit front_state(front_settings with);
  ~front_state();
  front_state(const front_state&) = delete;
  front_state& operator=(const front_state&) = delete;

  [[nodiscard]] std::shared_ptr<const storage::descriptor> waker() const { return waker_; }
  /// Waits for sockets, workers or `wake`, and does the work that has arrived.
  void turn();
  void add(listener added);
  void stop_listening(const std::string& host_port);
  void close_connections_of(const std::string& fingerprint, link::cutoff when);
  [[nodiscard]] string_map facts() const;
  void begin_stop();
  /// Returns whether a stop has begun, and no client waits for an answer that may still come.
  [[nodiscard]] bool is_drained() const;
  /// Waits a moment for the workers, which may still need an answer from the actor. Returns false
  /// when the workers have ended or their time is up, and the connections are closed.
  bool continue_stop();

private:
  /// The answer to a quick request that had to wait.
  struct late_answer {
    std::shared_ptr<request> of;
    std::function<response()> make;
  };
  /// The connection returns to the front, which continues with its next request.
  struct handed_back {};
  struct handshake_step {
    tls::io progress = tls::io::done;
    // The other fields are set when the handshake is complete.
    peer_info peer{};
    bool is_stranger = false;
    std::vector<connection_share> shares{};
  };
  struct upgrade_accepted {
    std::string session;  ///< the name by which `close_connections_of` finds the connection
  };
  /// The stream has a new owner, who speaks another protocol on it.
  struct stream_taken {};
  struct worker_failed {};
  using worker_report = std::variant<late_answer, handed_back, handshake_step, upgrade_accepted,
                                     stream_taken, worker_failed>;
  struct delivered {
    connection_ptr to;
    worker_report what;
  };

  void watch(int fd, std::uint32_t events, int operation) const {
    epoll_event e{};
    e.events = events;
    e.data.fd = fd;
    ::epoll_ctl(epoll_, operation, fd, &e);
  }
  int stay_awake(epoll_event* events, int most);
  void on_event(int fd, std::uint32_t events);
  void greet(const connection_ptr& c, std::uint32_t events);
  bool hear_proxy(const connection_ptr& c) const;
  void accept_all(const listener& l);
  connection_ptr take_oldest_newcomer();
  void add_newcomer(const connection_ptr& c);
  connection_ptr slowest_idle() const;
  bool make_room(std::size_t most);
  bool make_room_among_groups();
  bool add_connection(int fd, const listener& l, const sockaddr_storage& from);
  void pause(const listener& l);
  void end_pauses();
  void sweep();
  void sweep_one(const connection_ptr& c, clock::time_point now);
  void answer_waiting();
  [[nodiscard]] std::vector<connection_ptr> all_connections() const;
  void forget(const connection_ptr& c);
  void drop(const connection_ptr& c);
  void say_goodbye(const connection_ptr& c);
  void throw_away(const connection_ptr& c);
  void guarded(const connection_ptr& c, const std::function<void()>& work);
  // The loop.
  void serve(const connection_ptr& c);
  void go_on(const connection_ptr& c);
  void refuse_over_share(const connection_ptr& c);
  bool read_more(const connection_ptr& c);
  bool answer_quickly(const connection_ptr& c, std::shared_ptr<request> r);
  bool respond(const connection_ptr& c, const response& r, const std::string& trace = {});
  bool write_out(const connection_ptr& c);
  void wait_for(const connection_ptr& c, const std::shared_ptr<request>& r, response& answer);
  void end_wait(const connection_ptr& c);
  void take_delivered();
  void take(const connection_ptr& c, const late_answer& late);
  void take(const connection_ptr& c, handed_back);
  void take(const connection_ptr& c, const handshake_step& step);
  void take(const connection_ptr& c, const upgrade_accepted& accepted);
  void take(const connection_ptr& c, stream_taken);
  void take(const connection_ptr& c, worker_failed);
  void be_watched(const connection_ptr& c, bool on);
  void hand_over(const connection_ptr& c);
  void on_socket_event(const connection_ptr& c, std::uint32_t events);
  // Admission.
  bool may_stay(const connection_ptr& c, const handshake_step& shaken);
  bool take_share(const connection_ptr& c, const std::vector<connection_share>& shares);
  std::optional<response> recognize(const connection_ptr& c, const request& r);
  void release_stranger(const connection_ptr& c);
  // Any thread.
  void give(const connection_ptr& c, worker_report what);
  // A worker.
  void advance(const connection_ptr& c);
  [[nodiscard]] handshake_step shake(const connection& c) const;
  void serve_upgrade(const connection_ptr& c);
  void become_websocket(const connection_ptr& c, const upgrade_answer& answer, request& r);
  void write_and_drop(const connection_ptr& c, const response& r);

  front_settings with_;
  request_server server_;
  const std::size_t connections_max_ = connections_max();
  std::unordered_map<int, connection_ptr> connections_;
  std::unordered_map<int, listener> listeners_;
  std::deque<std::weak_ptr<connection>> newcomers_;  ///< as they came; for the loop
  std::size_t strangers_ = 0;
  std::map<std::string, std::size_t> strangers_of_;  ///< by host
  /// The tickets of each share, by its name. A ticket expires with its connection.
  std::map<std::string, std::vector<std::weak_ptr<const void>>> share_tickets_;
  storage::channel<delivered> delivered_;
  std::size_t asked_ = 0;           ///< answers that come later; for the loop
  bool has_new_events_ = false;     ///< since the last sweep
  bool is_deadline_near_ = false;   ///< as of the last sweep
  bool has_begun_read_ = false;     ///< in this turn
  clock::time_point sleeps_until_;  ///< until then it stays awake for no read
  int epoll_;
  std::shared_ptr<const storage::descriptor> waker_;  ///< an eventfd
  int spare_ = -1;  ///< given up to refuse a connection when no other descriptor is left
  std::atomic<bool> stopping_{false};
  clock::time_point stop_by_;  ///< who has asked gets an answer until then
  std::optional<clock::time_point> workers_stop_since_;
  clock::time_point swept_ = clock::now();
  // Declared last, because their threads use the other members.
  worker_pool pool_;
  worker_pool shakers_;  ///< of their own: who is slow to answer keeps nobody from connecting
};

}  // namespace muster::http
