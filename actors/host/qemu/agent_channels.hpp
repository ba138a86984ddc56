#pragma once
#include <cstdint>
#include <map>
#include <poll.h>
#include <string>
#include <vector>

namespace muster::instances::vms {

/// Multiplexes connections over the single virtio serial port between a VM's monitor process and
/// the agent in the guest. Both ends use this class. Either end may restart in the middle of a
/// frame, and the port keeps unread data, so frames have a checksum and a session id. A stalled
/// connection does not block the others.
class channels {
public:
  enum class kind : std::uint16_t {
    hello,     ///< to the agent: start a session
    greeting,  ///< from the agent: the session has started
    open,
    data,
    credit,  ///< flow control: the receiver has consumed another `credit_bytes` bytes
    close
  };
  /// A control frame that the caller must handle: hello, greeting or open.
  struct control_frame {
    kind what;
    std::uint32_t channel;
  };

  /// Marks the channels that the agent opens, each for a connection to the guest API.
  static constexpr std::uint32_t from_guest = 1U << 31;

  explicit channels(int line);

  /// Closes all connections and switches to a new session.
  /// @param session 0: no session
  void reset(std::uint32_t session);
  [[nodiscard]] bool has_session() const { return session_ != 0; }
  [[nodiscard]] bool is_full() const { return ends_.size() >= ends_max; }
  /// Returns whether the other end has stopped reading the port.
  [[nodiscard]] bool is_congested() const { return out_.size() > 8U << 20; }
  void send_frame(kind what, std::uint32_t channel = 0, std::string_view content = {});
  /// Attaches a socket as the local end of a channel. The socket is closed with the channel.
  void add(std::uint32_t channel, int socket);
  /// Polls the port, the connections and `others`, and forwards data. Returns the control frames.
  std::vector<control_frame> poll_once(std::vector<pollfd>& others, int wait_ms);

private:
  struct channel_end {
    int fd = -1;
    std::size_t may_send = 0;
    std::size_t taken = 0;  ///< bytes consumed since the last credit
    std::string waiting{};
    bool is_closed = false;  ///< closed by the other end
  };
  static constexpr std::size_t ends_max = 256;

  void read_port(std::vector<control_frame>& received);
  void handle_frame(kind what, std::uint32_t channel, std::string_view content,
                    std::vector<control_frame>& received);
  /// Forwards data for one channel. Returns false when the channel has ended.
  bool forward_data(std::uint32_t channel, channel_end& one, short ready);

  int line_;
  std::uint32_t session_ = 0;
  std::map<std::uint32_t, channel_end> ends_;
  std::string in_;
  std::string out_;
};

}  // namespace muster::instances::vms
