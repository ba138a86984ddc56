#include "storage/disk/watched_object.hpp"

#include <boost/test/unit_test.hpp>

#include <functional>

BOOST_AUTO_TEST_SUITE(watched_objects)

BOOST_AUTO_TEST_CASE(life_expires_only_after_the_destructor_has_returned) {
  struct closing_store {
    std::function<void()> on_close;
    ~closing_store() { on_close(); }
  };
  auto watched = muster::storage::share_watched(std::make_unique<closing_store>());
  const std::weak_ptr<closing_store> observer = watched.object;
  bool was_alive_while_closing = false;
  watched.object->on_close = [&] { was_alive_while_closing = !watched.life.expired(); };
  watched.object.reset();
  BOOST_TEST(was_alive_while_closing);
  BOOST_TEST((observer.expired() && watched.life.expired()));
}

BOOST_AUTO_TEST_SUITE_END()
