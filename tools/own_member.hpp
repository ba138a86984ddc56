#pragma once
#include "actors/link/tls/tls_stream.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/json/json_reader.hpp"

#include <chrono>
#include <map>
#include <string>

namespace muster::tools {

constexpr std::chrono::seconds answer_within{15};

/// Sends all later requests of this process to a remote of the incus client, not to a unix socket.
void use_remote(const std::string& name);
bool uses_remote();
/// Connects to the member in `data_dir`, or to the remote. @errors errc::unavailable
result<std::shared_ptr<tls::stream>> dial_member(const std::string& data_dir,
                                                 tls::clock::time_point deadline);

/// Returns the headers that a request on a connection from `dial_member` needs.
std::map<std::string, std::string> credential_headers();

/// Asks the member that runs in `data_dir`, by its unix socket; waits at most 15 s.
/// @return the metadata of the answer, JSON. @errors errc::unavailable: none runs; errc::refused
/// with the member's words.
result<std::string> ask_member(const std::string& data_dir, const std::string& method,
                               const std::string& target, const std::string& body);
/// The same for answers that are no JSON: all of it.
result<std::string> ask_member_text(const std::string& data_dir, const std::string& method,
                                    const std::string& target, const std::string& body,
                                    std::chrono::seconds within = answer_within);
/// Like `ask_member`, for metadata that is a JSON object.
result<json_object> request_object(const std::string& data_dir, const std::string& method,
                                   const std::string& target, const std::string& body = "",
                                   std::chrono::seconds within = answer_within);
/// For what begins an operation: waits until it has ended, two minutes at most.
/// @errors errc::refused with its words; errc::unknown_outcome: it goes on
status have_member_do(const std::string& data_dir, const std::string& method,
                      const std::string& target, const std::string& body);
/// Like `have_member_do`, and returns the metadata of the finished operation.
result<json_object> run_operation(const std::string& data_dir, const std::string& method,
                                  const std::string& target, const std::string& body);

}  // namespace muster::tools
