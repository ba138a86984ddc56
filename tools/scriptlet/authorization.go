package main

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"reflect"
	"sort"
	"time"

	"go.starlark.net/starlark"
	"go.starlark.net/starlarkstruct"
)

// The functions that an authorization scriptlet can define, with their parameters.
var authorizationFunctions = map[string][]string{
	"authorize":           {"details", "object", "entitlement"},
	"get_instance_access": {"project_name", "instance_name"},
	"get_project_access":  {"project_name"},
}

// authorizationQuery asks for several calls of one function. Without calls, it validates the source.
type authorizationQuery struct {
	Function    string
	Calls       [][]string // the arguments other than details
	Details     map[string]any
	Certificate map[string]any // the entry in the trust store
	PEM         string
}

// authorizer keeps the most recently compiled scriptlet.
type authorizer struct {
	source string
	code   *starlark.Program
}

// answer returns the results of all calls: "True" or "False" for authorize, or else user names.
func (a *authorizer) answer(musterd *peer, source string, encoded []byte) ([]string, error) {
	var query authorizationQuery
	if err := json.Unmarshal(encoded, &query); err != nil {
		return nil, err
	}
	thread := &starlark.Thread{Name: "authorization"}
	r := &run{musterd: musterd, watch: watched(thread)}
	defer r.watch.pause()
	thread.Print = func(_ *starlark.Thread, text string) { r.log("info", text) }
	globals, err := a.initialize(thread, source, r.functions())
	if err != nil || globals[query.Function] == nil {
		return nil, err
	}
	details := query.details()
	details.Freeze()
	var results []string
	for _, texts := range query.Calls {
		var arguments []starlark.Tuple
		for _, name := range authorizationFunctions[query.Function] {
			value := details
			if name != "details" {
				value, texts = starlark.String(texts[0]), texts[1:]
			}
			arguments = append(arguments, starlark.Tuple{starlark.String(name), value})
		}
		returned, err := starlark.Call(thread, globals[query.Function], nil, arguments)
		if err != nil {
			return nil, err
		}
		if results, err = appendResult(results, query.Function, returned); err != nil {
			return nil, err
		}
	}
	return results, nil
}

func (a *authorizer) initialize(thread *starlark.Thread, source string, builtins starlark.StringDict) (starlark.StringDict, error) {
	if a.code == nil || a.source != source {
		_, code, err := starlark.SourceProgram(thread.Name, source, func(name string) bool { return logFunctions[name] != "" })
		if err != nil {
			return nil, err
		}
		a.source, a.code = source, code
	}
	globals, err := a.code.Init(thread, builtins)
	if err != nil {
		return nil, err
	}
	globals.Freeze()
	for name, parameters := range authorizationFunctions {
		if (globals[name] != nil || name == "authorize") && !takesParameters(globals[name], parameters) {
			return nil, fmt.Errorf("the scriptlet must define %q as a function with the parameters %q", name, parameters)
		}
	}
	return globals, nil
}

func takesParameters(value starlark.Value, wanted []string) bool {
	function, ok := value.(*starlark.Function)
	if !ok || function.NumParams() != len(wanted) {
		return false
	}
	defined := map[string]bool{}
	for i := range wanted {
		name, _ := function.Param(i)
		defined[name] = true
	}
	for _, name := range wanted {
		if !defined[name] {
			return false
		}
	}
	return true
}

func appendResult(results []string, function string, returned starlark.Value) ([]string, error) {
	if function == "authorize" {
		if _, ok := returned.(starlark.Bool); !ok {
			return nil, fmt.Errorf("authorize must return a bool, not %s", returned.Type())
		}
		return append(results, returned.String()), nil
	}
	users, ok := returned.(*starlark.List)
	for i := 0; ok && i < users.Len(); i++ {
		var user string
		user, ok = starlark.AsString(users.Index(i))
		results = append(results, user)
	}
	if !ok {
		return nil, fmt.Errorf("%s must return a list of strings", function)
	}
	return results, nil
}

func (q *authorizationQuery) details() starlark.Value {
	var chain []*x509.Certificate
	if block, _ := pem.Decode([]byte(q.PEM)); block != nil {
		if leaf, err := x509.ParseCertificate(block.Bytes); err == nil {
			chain = append(chain, leaf)
		}
	}
	fields := map[string]any{"Chain": chain, "Certificate": nil}
	if q.Certificate != nil {
		fields["Certificate"] = structFrom(q.Certificate)
	}
	for name, value := range q.Details {
		fields[name] = value
	}
	return structFrom(fields)
}

func structFrom(fields map[string]any) starlark.Value {
	converted := starlark.StringDict{}
	for name, value := range fields {
		converted[name] = reflected(reflect.ValueOf(value))
	}
	return starlarkstruct.FromStringDict(starlarkstruct.Default, converted)
}

// reflected converts a Go value. The exported fields of a struct become attributes.
func reflected(value reflect.Value) starlark.Value {
	if !value.IsValid() || (value.Kind() == reflect.Pointer && value.IsNil()) {
		return starlark.None
	}
	switch known := value.Interface().(type) {
	case starlark.Value:
		return known
	case bool:
		return starlark.Bool(known)
	case string:
		return starlark.String(known)
	case float64:
		return starlark.Float(known)
	case *big.Int:
		return starlark.MakeBigInt(known)
	case time.Time:
		return starlark.String(known.UTC().Format(time.RFC3339))
	}
	switch kind := value.Kind(); {
	case value.CanInt():
		return starlark.MakeInt64(value.Int())
	case value.CanUint():
		return starlark.MakeUint64(value.Uint())
	case kind == reflect.Pointer || kind == reflect.Interface:
		return reflected(value.Elem())
	case kind == reflect.Slice:
		items := make([]starlark.Value, value.Len())
		for i := range items {
			items[i] = reflected(value.Index(i))
		}
		return starlark.NewList(items)
	case kind == reflect.Map:
		keys := value.MapKeys()
		sort.Slice(keys, func(a, b int) bool { return keys[a].String() < keys[b].String() })
		dict := starlark.NewDict(len(keys))
		for _, key := range keys {
			must(dict.SetKey(starlark.String(key.String()), reflected(value.MapIndex(key))))
		}
		return dict
	case kind == reflect.Struct:
		fields := map[string]any{}
		for i := 0; i < value.NumField(); i++ {
			if field := value.Type().Field(i); field.IsExported() {
				fields[field.Name] = value.Field(i).Interface()
			}
		}
		return structFrom(fields)
	}
	return starlark.None
}
