#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <functional>
#include <string>

/// A local proxy from a browser on this computer to the local member. The browser gets the rights
/// of the user who started the proxy in a shell.
namespace muster::tools {

/// The fields that the proxy reads from the headers of a browser's request.
struct browser_request {
  std::string target;
  std::string host;
  std::string cookies;
  std::string origin;  ///< the Origin header; empty if the browser sent none
  bool is_upgrade = false;
};
browser_request parse_browser_request(std::string_view head);
/// Returns the request headers to forward to the member. Removes the headers meant for the proxy,
/// and adds "Connection: close" unless the request upgrades the connection.
std::string forwarded_head(std::string_view head, const browser_request& of);
/// Returns whether a Host header is 127.0.0.1 or localhost. Other names are refused even if they
/// resolve to this computer, because a third party's page may use them (DNS rebinding).
bool is_this_computer(std::string_view host);

/// Runs the proxy on 127.0.0.1 until the process ends.
/// @param port the port to listen at; 0 for any free port
/// @param report receives the URL to open, which admits one browser, once, for a short time
status run_local_proxy(const std::string& data_dir, std::uint16_t port,
                       const std::function<void(const std::string&)>& report);

}  // namespace muster::tools
