#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <functional>
#include <string>

/// The way of a browser on this computer to the member here: it has the rights of whoever opened
/// the door in a shell.
namespace muster::tools {

/// Of a browser's request; taken from its head.
struct knock {
  std::string target;
  std::string host;
  std::string cookies;
  std::string origin;  ///< of the page that asks; empty: none says so
  bool is_upgrade = false;
};
knock knock_of(std::string_view head);
/// The head as the member gets it: without what is for the door, and one request for a connection
/// unless it becomes a stream.
std::string passed_head(std::string_view head, const knock& of);
/// Whether a name in a URL is this computer: another one may lead here, too, from a page of others.
bool is_this_computer(std::string_view host);

/// Serves 127.0.0.1 until the process ends. @param port 0: any
/// @param tell gets the address to open: it lets one browser in, once, and soon
status keep_door(const std::string& data_dir, std::uint16_t port,
                 const std::function<void(const std::string&)>& tell);

}  // namespace muster::tools
