package main

import (
	"encoding/json"
	"math/big"
	"reflect"
	"strings"

	"go.starlark.net/starlark"
)

// qemuHook is one call of the function qemu_hook in raw.qemu.scriptlet.
type qemuHook struct {
	run
	stage string
	setup *qemuSetup
	image []byte // of the NVRAM; empty with a BIOS
}

const qemuEntry = "qemu_hook"

// plainValue converts a Starlark value to a JSON value. Bytes become a string.
func plainValue(value starlark.Value) any {
	switch v := value.(type) {
	case nil, starlark.NoneType:
		return nil
	case starlark.Bool:
		return bool(v)
	case starlark.Int, starlark.Float:
		return json.Number(v.String())
	case *starlark.List, starlark.Tuple:
		all := make([]any, starlark.Len(v))
		for i := range all {
			all[i] = plainValue(v.(starlark.Indexable).Index(i))
		}
		return all
	case starlark.IterableMapping:
		return plainItems(v.Items())
	}
	require(reflect.TypeOf(value).Kind() == reflect.String, "a value of type %s cannot be passed", value.Type())
	return reflect.ValueOf(value).String()
}

func plainItems(items []starlark.Tuple) jsonObject {
	all := jsonObject{}
	for _, item := range items {
		all[as[string](plainValue(item[0]))] = plainValue(item[1])
	}
	return all
}

// converted converts between Go types through JSON.
func converted[T any](value any) T { return fromJSON[T]([]byte(toJSON(value))) }

// fieldDict is a dict whose items are also attributes.
type fieldDict struct{ *starlark.Dict }

func (d fieldDict) Type() string { return "InstanceNVRAMVariable" }

func (d fieldDict) Attr(name string) (starlark.Value, error) {
	if value, isThere, err := d.Get(starlark.String(name)); isThere || name == "data" || name == "timestamp" {
		return value, err
	}
	return d.Dict.Attr(name)
}

func starlarkValue(value any) starlark.Value {
	switch v := value.(type) {
	case nil:
		return starlark.None
	case starlark.Value:
		return v
	case bool:
		return starlark.Bool(v)
	case string:
		return starlark.String(v)
	case json.Number:
		if n, isInteger := new(big.Int).SetString(string(v), 10); isInteger {
			return starlark.MakeBigInt(n)
		}
		return typeOf("float").value([]byte(v))
	case []any:
		all := make([]starlark.Value, len(v))
		for i := range v {
			all[i] = starlarkValue(v[i])
		}
		return starlark.NewList(all)
	case jsonObject:
		all := starlark.NewDict(len(v))
		for _, key := range sortedKeys(v) {
			_ = all.SetKey(starlark.String(key), starlarkValue(v[key]))
		}
		return all
	}
	return starlarkValue(converted[any](value))
}

func (h *qemuHook) qmp(request any) jsonObject {
	require(h.stage != "config", "QEMU does not run yet at this stage")
	reply, err := h.ask("qmp", toJSON(request))
	require(err == nil, "%w", err)
	return fromJSON[jsonObject](reply)
}

func (h *qemuHook) command(name, arguments any) any {
	return h.qmp(jsonObject{"execute": name, "arguments": arguments})["return"]
}

func (h *qemuHook) nvram() *variableStore {
	require(len(h.image) != 0, "the VM has a BIOS, and therefore no NVRAM")
	return parseStore(h.image)
}

func (h *qemuHook) existing(guid, name any) *variable {
	v := h.nvram().find(vendorGUID(as[string](guid)), as[string](name))
	require(v != nil, "the UEFI variable %s:%s does not exist", guid, name)
	return v
}

func (h *qemuHook) store(v *variable) any {
	store := h.nvram()
	store.set(v)
	h.image = []byte(store.image())
	return nil
}

func (h *qemuHook) listVariables(a []any) any {
	names := map[string][]string{}
	for _, v := range h.nvram().variables {
		names[v.guid] = append(names[v.guid], v.name)
	}
	if as[string](a[0]) == "" {
		return names
	}
	found := names[vendorGUID(as[string](a[0]))]
	require(found != nil, "the NVRAM has no variables with the GUID %s", a[0])
	return found
}

func (h *qemuHook) setArguments(a []any) any {
	next := converted[[]string](a[0])
	for _, option := range []string{`"-bios"`, `"-kernel"`} {
		require(strings.Contains(toJSON(next), option) == strings.Contains(toJSON(h.setup.Arguments), option),
			"%s decides on the firmware, and can only be added or removed in raw.qemu", option)
	}
	h.setup.Arguments = next
	return nil
}

// table returns the scriptlet's functions by name and parameters. "**" takes all keyword arguments.
func (h *qemuHook) table() map[string]func([]any) any {
	text, number := as[string], func(v any) string { return string(as[json.Number](v)) }
	all := map[string]func([]any) any{
		"run_qmp command":       func(a []any) any { return h.qmp(as[jsonObject](a[0])) },
		"run_command name **":   func(a []any) any { return h.command(a[0], a[1]) },
		"get_qemu_cmdline":      func([]any) any { return h.setup.Arguments },
		"set_qemu_cmdline args": h.setArguments,
		"get_qemu_conf":         func([]any) any { return h.setup.Sections },
		"set_qemu_conf conf":    func(a []any) any { h.setup.Sections = converted[[]*qemuSection](a[0]); return nil },
		"list_nvram_vars guid?": h.listVariables,

		"has_nvram_var guid name":     func(a []any) any { return h.nvram().find(vendorGUID(text(a[0])), text(a[1])) != nil },
		"get_raw_nvram_var guid name": func(a []any) any { return string(h.existing(a[0], a[1]).data) },
		"get_nvram_var guid name": func(a []any) any {
			return fieldDict{starlarkValue(h.existing(a[0], a[1]).shown()).(*starlark.Dict)}
		},
		"set_nvram_var guid name v": func(a []any) any {
			return h.store(converted[shownVariable](a[2]).variable(text(a[0]), text(a[1])))
		},
		"set_raw_nvram_var guid name v attributes? timestamp?": func(a []any) any {
			return h.store(rawVariable(text(a[0]), text(a[1]), []byte(text(a[2])), number(a[3]), number(a[4])))
		},
		"unset_nvram_var guid name": func(a []any) any {
			return h.store(rawVariable(h.existing(a[0], a[1]).guid, text(a[1]), nil, "", ""))
		},
	}
	for _, name := range strings.Fields(`blockdev-add blockdev-del chardev-add chardev-change chardev-remove device_add
		device_del netdev_add netdev_del object-add object-del qom-get qom-list qom-set`) {
		name := name
		all[strings.ReplaceAll(name, "-", "_")+" **"] = func(a []any) any { return h.command(name, a[0]) }
	}
	return all
}

func plainArguments(parameters []string, args starlark.Tuple, kwargs []starlark.Tuple) []any {
	if last := len(parameters) - 1; last >= 0 && parameters[last] == "**" {
		return append(plainArguments(parameters[:last], args, nil), plainItems(kwargs))
	}
	var pairs []any
	given := make(starlark.Tuple, len(parameters))
	for i, name := range parameters {
		pairs = append(pairs, name, &given[i])
	}
	err := starlark.UnpackArgs("invalid call", args, kwargs, pairs...)
	require(err == nil, "%w", err)
	return as[[]any](plainValue(given))
}

func (h *qemuHook) builtins() starlark.StringDict {
	all, common := starlark.StringDict{}, h.functions()
	for name := range logFunctions {
		all[name] = common[name]
	}
	for signature, work := range h.table() {
		words, work := strings.Fields(signature), work
		all[words[0]] = starlark.NewBuiltin(words[0], func(_ *starlark.Thread, b *starlark.Builtin, args starlark.Tuple, kwargs []starlark.Tuple) (value starlark.Value, err error) {
			err = attempt(func() {
				concerning(b.Name(), func() {
					require(h.stage == "config" || !strings.Contains(b.Name(), "set_"), "only the stage config can change this")
					value = starlarkValue(work(plainArguments(words[1:], args, kwargs)))
				})
			})
			return value, err
		})
	}
	return all
}

func loadQEMUScriptlet(thread *starlark.Thread, source string, builtins starlark.StringDict) starlark.Value {
	_, code, err := starlark.SourceProgram(qemuEntry, source, new(qemuHook).builtins().Has)
	require(err == nil, "%w", err)
	globals, err := code.Init(thread, builtins)
	require(err == nil, "%w", err)
	globals.Freeze()
	parameters := map[string]bool{}
	if function, ok := globals[qemuEntry].(*starlark.Function); ok {
		for i := 0; i < function.NumParams(); i++ {
			name, _ := function.Param(i)
			parameters[name] = true
		}
	}
	require(strings.Join(sortedKeys(parameters), " ") == "instance stage", "the scriptlet must define qemu_hook(instance, stage)")
	return globals[qemuEntry]
}

func checkQEMUScriptlet(source string) {
	thread := &starlark.Thread{Name: qemuEntry}
	defer watched(thread).pause()
	loadQEMUScriptlet(thread, source, nil)
}

func (h *qemuHook) call(host *peer, source string, instance []byte) {
	thread := &starlark.Thread{Name: qemuEntry, Print: func(_ *starlark.Thread, text string) { h.log("info", text) }}
	h.run = run{musterd: host, watch: watched(thread)}
	defer h.watch.pause()
	returned, err := starlark.Call(thread, loadQEMUScriptlet(thread, source, h.builtins()), nil, []starlark.Tuple{
		{starlark.String("instance"), typeOf("Instance").value(instance)},
		{starlark.String("stage"), starlark.String(h.stage)},
	})
	require(err == nil, "%w (%s)", err, whereOf(err))
	require(returned == starlark.None, "qemu_hook must not return a value, but returned %v", returned)
}
