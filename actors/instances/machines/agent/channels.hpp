#pragma once
#include <cstdint>
#include <map>
#include <poll.h>
#include <string>
#include <vector>

namespace muster::instances::machines {

/// Many connections over the one port between a machine's monitor and its agent; both ends are this
/// class. Either may begin anew in the middle of a frame, and the port keeps what nobody has read:
/// so frames have a sum, and belong to a session. A connection that takes nothing holds up no
/// other.
class channels {
public:
  enum class kind : std::uint16_t {
    hello,     ///< to the agent: begin a session
    greeting,  ///< of the agent: it has
    open,
    data,
    credit,  ///< another `credit_bytes` were taken
    close
  };
  /// What the owner has to see to: hello, greeting, or open.
  struct word {
    kind what;
    std::uint32_t channel;
  };

  explicit channels(int line);

  /// All connections end. @param session 0: none
  void reset(std::uint32_t session);
  [[nodiscard]] bool has_session() const { return session_ != 0; }
  [[nodiscard]] bool is_full() const { return ends_.size() >= ends_max; }
  void say(kind what, std::uint32_t channel = 0, std::string_view content = {});
  /// The socket is this end of that channel, and is closed with it.
  void add(std::uint32_t channel, int socket);
  /// Waits for the line, the connections and `others`, and carries what can be.
  std::vector<word> turn(std::vector<pollfd>& others, int wait_ms);

private:
  struct end {
    int fd = -1;
    std::size_t may_send = 0;
    std::size_t taken = 0;  ///< since the last credit
    std::string waiting{};
    bool is_closed = false;  ///< by the other side
  };
  static constexpr std::size_t ends_max = 256;

  void read_line(std::vector<word>& heard);
  void take(kind what, std::uint32_t channel, std::string_view content, std::vector<word>& heard);
  /// False: it is over.
  bool carry(std::uint32_t channel, end& one, short ready);

  int line_;
  std::uint32_t session_ = 0;
  std::map<std::uint32_t, end> ends_;
  std::string in_;
  std::string out_;
};

}  // namespace muster::instances::machines
