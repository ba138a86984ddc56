#pragma once
#include "actors/host/sftp/packets.hpp"
#include "actors/host/sftp/staged_file.hpp"

#include <dirent.h>
#include <map>

namespace muster::sftp {

/// Does what packets ask for with the files that this process sees, with its rights: whoever runs
/// it has entered the root of a container. Only regular files are read and written.
class server {
public:
  server() = default;
  ~server();
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// The answer to one packet. None: the peer speaks another language.
  std::optional<std::string> answer(std::string_view packet);

private:
  struct open_file {
    int fd = -1;
    DIR* folder = nullptr;
    std::uint64_t unsynced_bytes = 0;
    int lost = 0;                           ///< why the disk has not got all of it
    std::shared_ptr<staged_file> staged{};  ///< if set, it owns `fd`
  };
  struct question;
  using answerer = std::string (server::*)(question&);
  static const std::map<kind, answerer>& answerers();

  std::string open(question& q);
  std::string close(question& q);
  std::string read(question& q);
  std::string write(question& q);
  std::string look(question& q);
  std::string look_at_open(question& q);
  std::string change(question& q);
  std::string change_open(question& q);
  std::string open_folder(question& q);
  std::string list(question& q);
  std::string remove(question& q);
  std::string make_folder(question& q);
  std::string clean_path(question& q);
  std::string rename(question& q);
  std::string read_link(question& q);
  std::string link(question& q);
  std::string extended(question& q);
  std::string put(question& q);
  std::string stage(question& q);
  std::string commit(question& q);

  std::string keep(question& q, open_file f);
  open_file* find(std::string_view handle);

  std::map<std::string, open_file, std::less<>> open_;  ///< by handle
  std::uint64_t next_ = 1;
  bool is_begun_ = false;
};

/// Absolute, without ".", ".." and what is empty; links are not looked at.
std::string cleaned(std::string_view path);

}  // namespace muster::sftp
