#pragma once
#include "actors/host/sftp/packets.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "schemas/basic/result.hpp"

#include <memory>
#include <string>
#include <vector>

namespace muster::workflows {

/// Asks for files by SFTP, one question after the other; answers come in their order. What the
/// other end refuses is an error of one call; errc::unavailable and errc::corrupt end all.
class sftp_client {
public:
  /// @errors errc::unavailable
  static result<std::unique_ptr<sftp_client>> begin(std::shared_ptr<tls::stream> on);

  /// Of the file itself, or of what a link leads to.
  result<sftp::attributes> look(const std::string& path, bool follows_links);
  result<std::string> read_link(const std::string& path);
  /// Absolute and without dots.
  result<std::string> clean(const std::string& path);
  result<std::vector<std::string>> list(const std::string& path);
  status make_folder(const std::string& path, const sftp::attributes& first);
  status change(const std::string& path, const sftp::attributes& to);
  status make_link(const std::string& path, const std::string& to);
  status make_hard_link(const std::string& path, const std::string& to);
  /// Sets the owner and the times of a symbolic link.
  status change_link(const std::string& path, const sftp::attributes& to);
  status set_xattr(const std::string& path, const std::string& name, std::string_view value);
  /// Succeeds if the attribute is not set.
  status remove_xattr(const std::string& path, const std::string& name);
  /// A file, a link or an empty folder.
  status remove(const std::string& path);

  /// The whole content of a small file. @param first of a file that is made
  status put(const std::string& path, std::uint32_t how, const sftp::attributes& first,
             std::string_view data);

  /// Gives what names it to the calls below.
  result<std::string> open(const std::string& path, std::uint32_t how,
                           const sftp::attributes& first = {});
  /// Like `open`, for a temporary file that `commit` moves to `path`, and `close` otherwise
  /// discards. Returns an empty handle if the server cannot do that for this path.
  result<std::string> stage(const std::string& path, std::uint32_t how,
                            const sftp::attributes& first);
  status commit(const std::string& file);
  /// Empty at its end.
  result<std::string> read(const std::string& file, std::uint64_t from);
  /// Some are on their way when the next one is sent; the error may be that of an earlier one.
  status write(const std::string& file, std::uint64_t to, std::string_view data);
  /// Once all is written.
  status close(const std::string& file);

  /// Nothing more can be asked.
  [[nodiscard]] bool has_ended() const;

private:
  explicit sftp_client(std::shared_ptr<tls::stream> on) : on_(std::move(on)) {}
  status send(sftp::packet_writer& packet);
  result<std::string> answer();
  status heard();
  status hear_all();
  result<std::string> ask(sftp::packet_writer& packet, sftp::kind wanted);
  status order(sftp::packet_writer& packet);
  result<std::string> one_name(sftp::packet_writer& packet);

  std::shared_ptr<tls::stream> on_;
  sftp::packet_cutter in_;
  int unheard_ = 0;                         ///< answers to what was written
  sftp::outcome told_ = sftp::outcome::ok;  ///< by the last refusal
  bool is_broken_ = false;
};

}  // namespace muster::workflows
