// muster-scriptlet runs placement scriptlets for musterd, in a process of its own: what they do to
// the interpreter, they do not do to the member. musterd talks to it over its standard input.
//
// It is asked: P [source] (check and keep this program), R [request, candidate members] (run it).
// It answers: K (good), D [target] (done), E [text, where] (an error).
// While a scriptlet runs, it asks H [function, arguments...] and hears A [JSON] or X [error]; it
// tells L [level, line] of what is logged.
// U [source, query] runs an authorization scriptlet, and is answered by D [results...] or E.
// V [command, arguments...] serves virtual machines: see vm_requests.go.
package main

import "os"

func main() {
	confine()
	musterd := newPeer(os.Stdin)
	var kept *program
	var authorization authorizer
	for {
		asked := musterd.read()
		var err error
		switch {
		case asked.what == 'P' && len(asked.parts) == 1:
			if kept, err = load(string(asked.parts[0])); err == nil {
				musterd.write('K')
			}
		case asked.what == 'R' && len(asked.parts) == 2 && kept != nil:
			var target string
			if target, err = kept.run(musterd, asked.parts[0], asked.parts[1]); err == nil {
				musterd.write('D', target)
			}
		case asked.what == 'U' && len(asked.parts) == 2:
			var results []string
			if results, err = authorization.answer(musterd, string(asked.parts[0]), asked.parts[1]); err == nil {
				musterd.write('D', results...)
			}
		case asked.what == 'V' && len(asked.parts) != 0:
			err = answerVMRequest(musterd, asked.parts)
		default:
			os.Exit(badFrame)
		}
		if err != nil {
			musterd.write('E', shortened(err.Error(), errorBytesMax), shortened(whereOf(err), errorBytesMax))
		}
	}
}
