#include "tools/placement/placement.hpp"

#include "http/message/message.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/identity.hpp"
#include "tools/own_member.hpp"

#include <algorithm>
#include <cstdio>
#include <map>

namespace muster::tools {

namespace {

/// "n3: fewest instances; n4: offline" as lines.
void print_reasons(const std::string& text) {
  constexpr std::string_view between = "; ";
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find(between, at), text.size());
    std::printf("  %s\n", text.substr(at, end - at).c_str());
    at = end + between.size();
  }
}

result<std::string> wish_of(const explain_options& with) {
  string_map config;
  for (const auto& one : with.config) {
    const auto equals = one.find('=');
    if (equals == std::string::npos)
      return fail(errc::bad_request, "\"" + one + "\" is not KEY=VALUE");
    config[one.substr(0, equals)] = one.substr(equals + 1);
  }
  json_writer w;
  w.begin_object().field("name", with.name).field("config", config).key("source").begin_object();
  w.field("type", "image").field("alias", with.image).end_object();
  if (!with.profiles.empty()) w.field("profiles", with.profiles);
  return w.end_object().take();
}

status print_json(const std::string& location, const std::string& reasons) {
  json_writer w;
  w.begin_object().field("location", location).field("placement", reasons);
  std::puts(w.end_object().take().c_str());
  return ok();
}

status explain_new(const explain_options& with) {
  const auto body = wish_of(with);
  if (!body) return body.error();
  const auto answer =
      ask_member(with.data_dir, "POST",
                 "/1.0/instances?explain=1&project=" + http::percent_encode(with.project) +
                     "&target=" + http::percent_encode(with.target),
                 *body);
  if (!answer) return answer.error();
  if (with.as_json)
    return print_json(json_at(*answer, "location").value_or(""),
                      json_at(*answer, "placement").value_or(""));
  std::printf("the instance would be placed on %s\n",
              json_at(*answer, "location").value_or("").c_str());
  print_reasons(json_at(*answer, "placement").value_or(""));
  return ok();
}

}  // namespace

status explain(const explain_options& with) {
  if (with.is_dry_run) return explain_new(with);
  if (with.name.empty()) return fail(errc::bad_request, "Name an instance, or use --dry-run");
  const auto answer = ask_member(with.data_dir, "GET",
                                 "/1.0/instances/" + http::percent_encode(with.name) +
                                     "?project=" + http::percent_encode(with.project),
                                 "");
  if (!answer) return answer.error();
  const auto i = json_object::parse(*answer);
  if (!i) return i.error();
  const auto config = i->map("config").value_or(string_map{});
  const auto location = i->text("location");
  if (with.as_json) return print_json(location, value_in(config, "volatile.placement"));
  std::printf("%s is on %s\n", with.name.c_str(), location.c_str());
  if (const auto group = value_in(config, "volatile.cluster.group"); !group.empty())
    std::printf("  it was requested in the cluster group %s\n", group.c_str());
  const auto why = value_in(config, "volatile.placement");
  if (!why.empty() && !why.starts_with(location + ":"))
    std::printf("  it was moved there; at its creation:\n");
  print_reasons(why);
  return ok();
}

namespace {

/// @param instance JSON @param leaves the member that it is on; empty: it is new
result<json_object> run_scriptlet(const explain_options& with, const scriptlet_options& what,
                                  const std::string& instance, const std::string& leaves) {
  const auto text = storage::read_file(what.file);
  if (!text) return text.error();
  json_writer w;
  w.begin_object().field("scriptlet", *text).field("reason", what.reason).field("leaves", leaves);
  w.key("instance").raw(instance).end_object();
  const auto path = "/internal/scriptlet?project=" + http::percent_encode(with.project);
  const auto answer = ask_member(with.data_dir, "POST", path, w.take());
  return answer ? json_object::parse(*answer) : answer.error();
}

}  // namespace

status try_on_all(explain_options with, scriptlet_options what) {
  const auto answer =
      ask_member(with.data_dir, "GET", "/1.0/instances?recursion=1&all-projects=true", "");
  if (!answer) return answer.error();
  const auto listed = json_object::parse("{\"all\":" + *answer + "}", answer->size() + 10);
  if (!listed) return listed.error();
  what.reason = "evacuation";
  for (const auto& i : listed->objects("all").value_or(std::vector<json_object>{})) {
    with.project = i.text("project");
    json_writer w;
    w.begin_object().field("name", i.text("name"));
    w.field("config", i.map("config").value_or(string_map{}));
    w.field("profiles", i.list("profiles").value_or(std::vector<std::string>{})).end_object();
    const auto said = run_scriptlet(with, what, w.take(), i.text("location"));
    if (!said) return said.error();
    const auto why = said->text("error");
    const auto to = said->text(said->text("set").empty() ? "otherwise" : "set");
    std::printf("%s/%s  %s -> %s\n", with.project.c_str(), i.text("name").c_str(),
                i.text("location").c_str(),
                !why.empty() ? ("refused: " + why).c_str()
                : to.empty() ? "no other member"
                             : to.c_str());
  }
  return ok();
}

status try_scriptlet(const explain_options& with, const scriptlet_options& what) {
  const auto instance = wish_of(with);
  if (!instance) return instance.error();
  const auto said = run_scriptlet(with, what, *instance, "");
  if (!said) return said.error();
  for (const auto& l : said->objects("log").value_or(std::vector<json_object>{}))
    std::printf("%-7s  %s\n", l.text("level").c_str(), l.text("line").c_str());
  if (const auto why = said->text("error"); !why.empty()) return fail(errc::refused, why);
  if (const auto set = said->text("set"); !set.empty())
    std::printf("sets %s\n", set.c_str());
  else
    std::printf("sets no member; %s would be taken\n", said->text("otherwise").c_str());
  return ok();
}

namespace {

void print_balance_plan(const json_object& plan) {
  const auto all = [&](const char* name) {
    return plan.objects(name).value_or(std::vector<json_object>{});
  };
  const auto percent = [](const json_object& o, const char* name) {
    return static_cast<double>(o.number(name)) / 10;
  };
  for (const auto& m : all("members"))
    std::printf("%-20s %5.1f %% full\n", m.text("name").c_str(), percent(m, "score"));
  for (const auto& m : all("moves"))
    std::printf("%s moves from %s (%.1f %%) to %s (%.1f %%)\n", m.text("name").c_str(),
                m.text("from").c_str(), percent(m, "from_score"), m.text("to").c_str(),
                percent(m, "to_score"));
  if (all("moves").empty())
    std::printf("nothing to move: %lld instances have cluster.rebalance=restart\n",
                static_cast<long long>(plan.number("movable")));
}

}  // namespace

status rebalance(const std::string& data_dir, bool only_look, bool as_json) {
  const auto answer = ask_member(data_dir, "GET", "/internal/balance", "");
  if (!answer) return answer.error();
  const auto plan = json_object::parse(*answer);
  if (!plan) return plan.error();
  if (as_json)
    std::puts(answer->c_str());
  else
    print_balance_plan(*plan);
  if (only_look || plan->objects("moves").value_or(std::vector<json_object>{}).empty()) return ok();
  auto begun = ask_member(data_dir, "POST", "/internal/balance", "");
  return begun ? ok() : status(begun.error());
}

}  // namespace muster::tools
