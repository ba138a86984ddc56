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
  std::string origin;  ///< the requesting page's origin; empty: not sent
  bool is_upgrade = false;
};
browser_request parse_browser_request(std::string_view head);
/// Returns the headers to forward to the member: without those meant for the proxy, and limited to
/// one request per connection unless that is upgraded to a stream.
std::string forwarded_head(std::string_view head, const browser_request& of);
/// Returns whether a URL's host name denotes this computer. Other names may resolve to it too, from
/// a third party's page.
bool is_this_computer(std::string_view host);

/// Serves 127.0.0.1 until the process ends.
/// @param port 0: any
/// @param report receives the URL to open, which admits one browser, once, for a short time
status run_local_proxy(const std::string& data_dir, std::uint16_t port,
                       const std::function<void(const std::string&)>& report);

}  // namespace muster::tools
