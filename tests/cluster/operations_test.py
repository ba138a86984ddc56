"""Operations outlive the member that was asked for them; of one whose own member is lost nothing is made up."""
import signal
import threading
import unittest

from on_three import WithImage


class Operations(WithImage):
    def begin(self, path, body, method="POST"):
        """At the first member; what it is about is done by the second."""
        answer = self.cluster[0].unix(60).ask(method, path, body)
        self.assertEqual(answer.status, 202, answer)
        return answer.json["operation"]

    def test_the_member_that_was_asked_dies(self):
        made = self.begin("/1.0/instances?target=n2", {"name": "a", "source": {"type": "image", "alias": "tiny"}})
        self.cluster[0].kill()
        ended = self.cluster[2].unix(60).get(made + "/wait?timeout=30")
        self.assertEqual((ended.status, ended.metadata["status"]), (200, "Success"), ended)
        self.cluster.restart(self.cluster[0])

    def test_a_silent_member_holds_up_no_wait_for_another(self):
        def failing(at):
            """An operation that ends soon."""
            asked = self.cluster[at].unix(60).ask("POST", "/1.0/images", b"no image", {"Content-Type": "application/octet-stream"})
            return asked.json["operation"]
        of_silent, silent = failing(2), self.cluster[2].process
        silent.send_signal(signal.SIGSTOP)
        waits = [threading.Thread(target=lambda: self.cluster[0].unix(60).get(of_silent + "/wait?timeout=50")) for _ in range(20)]
        for one in waits:
            one.start()
        self.assertEqual(self.cluster[0].unix(60).get(failing(1) + "/wait?timeout=50").status, 400)
        self.assertTrue(all(one.is_alive() for one in waits))
        silent.send_signal(signal.SIGCONT)
        for one in waits:
            one.join()

    def test_the_member_that_does_it_dies(self):
        made = self.begin("/1.0/instances?target=n2", {"name": "b", "source": {"type": "image", "alias": "tiny"}})
        answers = []
        waits = threading.Thread(target=lambda: answers.append(self.cluster[2].unix(60).get(made + "/wait?timeout=30")))
        self.cluster[1].kill()
        waits.start()
        waits.join()
        answers.append(self.cluster[2].unix(60).get(made))
        for answer in answers:
            self.assertEqual(answer.status, 503, answer)
            self.assertIn("may have taken effect", answer.json["error"])
        self.cluster.restart(self.cluster[1])


if __name__ == "__main__":
    unittest.main()
