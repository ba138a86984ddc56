#include "actors/workflows/images/multipart.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;

namespace {

using workflows::multipart_reader;

struct taken {
  std::string text;
  status how = ok();
};

/// A body that comes in pieces of `size` bytes, as `name(file name)=content;` of each part.
taken read(const std::string& type, const std::string& body, std::size_t size) {
  taken t;
  multipart_reader reader(type, {[&](const std::string& name, const std::string& file) {
                                   t.text += ";" + name + "(" + file + ")=";
                                   return ok();
                                 },
                                 [&](std::string_view part) {
                                   t.text += part;
                                   return ok();
                                 }});
  for (std::size_t at = 0; at < body.size() && t.how; at += size)
    t.how = reader.write(std::string_view(body).substr(at, size));
  if (t.how) t.how = reader.finish();
  return t;
}

const std::string type = "multipart/form-data; boundary=xyz";
const std::string body =
    "--xyz\r\nContent-Disposition: form-data; name=\"metadata\"; filename=\"a b.tar\"\r\n\r\n"
    "one\r\n--xy\r\n\r\n--xyz\r\ncontent-disposition: form-data; name=rootfs; filename=r\r\n"
    "Content-Type: application/octet-stream\r\n\r\n\r\n--xyz--\r\n";

}  // namespace

BOOST_AUTO_TEST_SUITE(forms)

BOOST_AUTO_TEST_CASE(parts_come_however_the_body_is_cut) {
  for (const std::size_t size : {1, 2, 3, 7, 64, 4096}) {
    const auto t = read(type, body, size);
    BOOST_TEST(t.how.ok());
    BOOST_TEST(t.text == ";metadata(a b.tar)=one\r\n--xy\r\n;rootfs(r)=");
  }
}

BOOST_AUTO_TEST_CASE(what_is_cut_or_no_form_is_refused) {
  for (std::size_t size = 0; size + 4 < body.size(); ++size)
    BOOST_CHECK_MESSAGE(!read(type, body.substr(0, size), 5).how, size);
  BOOST_TEST(!read("multipart/form-data", body, 64).how.ok());
  BOOST_TEST(!read(type + std::string(80, 'x'), body, 64).how.ok());
  BOOST_TEST(!read(type, std::string(1 << 16, 'x'), 512).how.ok());
  BOOST_TEST(!read(type, "--xyz\r\nA: " + std::string(1 << 16, 'x'), 512).how.ok());
}

BOOST_AUTO_TEST_CASE(the_type_is_known_in_any_case) {
  for (const char* yes : {"multipart/form-data; boundary=x", " Multipart/Form-Data"})
    BOOST_CHECK_MESSAGE(multipart_reader::is_multipart(yes), yes);
  for (const char* no : {"", "application/octet-stream", "multipart/mixed"})
    BOOST_CHECK_MESSAGE(!multipart_reader::is_multipart(no), no);
}

BOOST_AUTO_TEST_SUITE_END()
