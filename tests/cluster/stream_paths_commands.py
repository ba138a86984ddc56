"""The sweep's paths through commands: input, output, terminals, the console and recorded output."""
import json

from clients import run_in
from loopback import wait_for
from stream_clients import BINARY, CLOSE, TEXT, TransferFailed, answer_first_ping, frame, output_parts, read_output
from stream_draw import CLIENT_PAUSE, INSTANCE_PAUSE, INTERRUPTIONS, OF_BOTH_SIDES, OF_CLIENT, SLOW_CLIENT, SLOW_INSTANCE, path
from stream_paths_archives import create_instance

EXIT_CODE = 3


def copy_command(draw):
    """Returns a shell command that copies its input to its output, at the pace of the draw."""
    if draw.disturbance == SLOW_INSTANCE:
        return f"dd bs={max(100, draw.size // 5000)} 2>/dev/null"
    if draw.disturbance == INSTANCE_PAUSE:
        return f"(dd bs=4096 count={draw.random.choice([0, 1, 20])} 2>/dev/null; sleep {draw.take_instance_pause_s()}; cat)"
    return "cat"


def check_exit_code(draw, operation, expected=EXIT_CODE):
    if (result := draw.rig.result_of(operation)) != expected:
        raise TransferFailed(f"the command has ended with: {result}")


def reading_script(draw):
    """The reader leaves a mark when it sees the end of its input. Like `su`, it may run in a session of its own."""
    draw.use_file()
    launcher = draw.random.choice(["", "setsid"])
    return f"{launcher} sh -c '{copy_command(draw)} >{draw.file}; touch {draw.file}.done'; exit {EXIT_CODE}"


def check_reader(draw):
    wait_for(lambda: not draw.rig.runs(draw.file))
    if draw.rig.exists(draw.file + ".done") or not draw.has_failed:
        assert draw.rig.stored(draw.file) == draw.data, f"the command saw the end of its input after {len(draw.rig.stored(draw.file))} bytes"


@path(6, OF_BOTH_SIDES)
def exec_input(draw):
    script = reading_script(draw)
    with draw.transfer():
        operation, channels = draw.route.exec(script)
        size = draw.random.choice([4096, 32 << 10, draw.size + 1])
        for at in range(0, draw.size, size):
            channels["0"].sock.sendall(frame(BINARY, draw.data[at:at + size]))
        channels["0"].sock.sendall(frame(draw.random.choice([TEXT, CLOSE])))
        read_output(channels["1"])
        check_exit_code(draw, operation)
    check_reader(draw)


@path(1, ())
def exec_input_cut_inside_a_message(draw):
    draw.use_file()
    operation, channels = draw.route.exec(f"(echo started; cat >/dev/null; touch {draw.file}); true")
    channels["1"].read()
    channels["0"].sock.sendall(frame(BINARY, draw.data + b"..")[:-1])
    channels["0"].sock.close()
    assert "input may be incomplete" in str(result := draw.rig.result_of(operation)), result
    assert not draw.rig.exists(draw.file), "the command saw the end of its input"


@path(3, OF_BOTH_SIDES)
def stock_exec_input(draw):
    script = reading_script(draw)
    with draw.transfer():
        draw.incus.run("exec", "c", "--", "sh", "-c", script, given=draw.data, exit_code=EXIT_CODE)
    check_reader(draw)


def read_file_as_output(draw, set_up, channel, **options):
    """muster detects lost output only once the client has answered a ping, so a draw is interrupted only after that answer."""
    draw.use_file(draw.data)
    awaits_pong = draw.disturbance in INTERRUPTIONS
    first = "dd bs=40000 count=1 2>/dev/null; read line <&3;" if awaits_pong else ""
    with draw.transfer():
        operation, channels = draw.route.exec(f"{set_up}; exec 3<&0 <{draw.file}; {first} {copy_command(draw)}; exit {EXIT_CODE}", **options)
        output = b""
        if awaits_pong:
            output = answer_first_ping(channels[channel])
            channels["0"].sock.sendall(frame(BINARY, b"\n"))
        output += read_output(channels[channel])
        check_exit_code(draw, operation)
        draw.compare(output)


@path(6, OF_BOTH_SIDES)
def exec_output(draw):
    channel = draw.random.choice(["1", "2"])
    read_file_as_output(draw, f"exec >&{channel}", channel)


@path(2, (SLOW_CLIENT, CLIENT_PAUSE))
def late_exec_output(draw):
    draw.use_file(draw.data)
    operation, channels = draw.route.exec(f"(sleep 0.1; cat {draw.file}) & exit {EXIT_CODE}")
    draw.compare(read_output(channels["1"]))
    check_exit_code(draw, operation)


@path(3, OF_BOTH_SIDES)
def stock_exec_output(draw):
    draw.use_file(draw.data)
    with draw.transfer():
        draw.compare(draw.incus.run("exec", "c", "--", "sh", "-c", f"{copy_command(draw)} <{draw.file}; exit {EXIT_CODE}", exit_code=EXIT_CODE))


@path(2, OF_BOTH_SIDES)
def terminal_output(draw):
    read_file_as_output(draw, "stty raw -echo", "0", interactive=True)


@path(3, OF_CLIENT)
def recorded_output(draw):
    draw.use_file(draw.data)
    api = draw.member.unix()
    result = api.done("POST", "/1.0/instances/c/exec", {"command": ["cat", draw.file], "record-output": True})["metadata"]
    assert result["return"] == 0, json.dumps(result)
    draw.cleanups.callback(lambda: draw.rig.owner.unix().done("DELETE", result["output"]["1"]))
    with draw.transfer():
        draw.compare(draw.route.send("GET", result["output"]["1"]))


@path(1, (SLOW_CLIENT, CLIENT_PAUSE))
def console_output(draw):
    """A console has one client at a time, so each draw has its own container. Output before the first mark is that of the boot."""
    begin, end, api = b"<begin-of-draw>", b"<end-of-draw>", draw.rig.owner.unix()
    draw.data = draw.data.replace(b"\n", b" ")  # liblxc's terminals add carriage returns to line feeds
    url = create_instance(draw, begin + draw.data + end)
    api.done("PUT", url + "/state", {"action": "start"})
    draw.cleanups.callback(lambda: api.done("PUT", url + "/state", {"action": "stop", "force": True}))
    _, channels = draw.route.open_channels(url + "/console", {"type": "console", "width": 80, "height": 24})
    draw.cleanups.callback(draw.route.close)
    parts, seen = output_parts(channels["0"]), bytearray()
    script = "exec <>/dev/console >&0; while [ ! -e /go ]; do echo attached; sleep 0.1; done; stty raw; cat /data"
    api.ask("POST", url + "/exec", {"command": ["sh", "-c", script]})
    while b"attached" not in seen:
        seen += next(parts)
    run_in(api, draw.name, "touch", "/go")
    while not seen.endswith(end):
        seen += next(parts)
    draw.compare(bytes(seen).partition(begin)[2].removesuffix(end))
