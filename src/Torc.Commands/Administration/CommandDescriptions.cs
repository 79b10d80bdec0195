using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>Formats a command spec for COMMAND INFO and COMMAND DOCS.</summary>
internal static class CommandDescriptions
{
    private static readonly (CommandFlags Flag, string Name)[] FlagNames =
    [
        (CommandFlags.PubSub, "pubsub"), (CommandFlags.Write, "write"), (CommandFlags.ReadOnly, "readonly"),
        (CommandFlags.DenyOutOfMemory, "denyoom"), (CommandFlags.Admin, "admin"),
        (CommandFlags.NoScript, "noscript"), (CommandFlags.Loading, "loading"), (CommandFlags.Stale, "stale"), (CommandFlags.Fast, "fast"),
        (CommandFlags.NoAuth, "no_auth"), (CommandFlags.MovableKeys, "movablekeys"),
        (CommandFlags.Blocking, "blocking"), (CommandFlags.AllowBusy, "allow_busy"), (CommandFlags.NoMulti, "no_multi"),
        (CommandFlags.NoMandatoryKeys, "no_mandatory_keys"), (CommandFlags.SkipMonitor, "skip_monitor"), (CommandFlags.SkipSlowLog, "skip_slowlog"),
        (CommandFlags.NoAsyncLoading, "no_async_loading"), (CommandFlags.Asking, "asking"),
    ];

    /// <summary>COMMAND INFO's ten elements: name, arity, flags, first key, last key, step, categories, tips, key specifications, subcommands.</summary>
    public static void WriteInfo(ByteWriter reply, CommandSpec spec, RespProtocol protocol, string? name = null)
    {
        reply.ArrayHeader(10);
        reply.Bulk(name ?? spec.Name);
        reply.Integer(spec.Arity);
        WriteWords(reply, FlagNames.Where(flag => spec.Has(flag.Flag)).Select(flag => flag.Name), protocol);
        reply.Integer(spec.Keys.First);
        reply.Integer(spec.Keys.Last);
        reply.Integer(spec.Keys.First > 0 ? spec.Keys.Step : 0);
        WriteWords(reply, spec.Categories.Select(category => "@" + category), protocol);
        reply.SetHeader(spec.Tips.Count, protocol);
        foreach (string tip in spec.Tips)
            reply.Bulk(tip);
        WriteKeySpecifications(reply, spec, protocol);
        (string, CommandSpec)[] subcommands = UnderEachName(spec.Subcommands);
        reply.SetHeader(subcommands.Length, protocol);
        foreach ((string subcommandName, CommandSpec subcommand) in subcommands)
            WriteInfo(reply, subcommand, protocol, subcommandName);
    }

    /// <summary>Lists each command once for each name by which clients can call it.</summary>
    public static (string Name, CommandSpec Spec)[] UnderEachName(IEnumerable<CommandSpec> specs) =>
        [.. specs.SelectMany(static spec => spec.AcceptedNames.Select(name => (name, spec)))];

    public static void WriteWords(ByteWriter reply, IEnumerable<string> words, RespProtocol protocol)
    {
        string[] all = [.. words];
        reply.SetHeader(all.Length, protocol);
        foreach (string word in all)
            reply.SimpleString(word);
    }

    /// <summary>
    /// Writes a COMMAND DOCS map: summary, since, group, complexity, arguments and subcommands. RESP2 clients receive
    /// it as a flat array.
    /// </summary>
    public static void WriteDocumentation(ByteWriter reply, CommandSpec spec, RespProtocol protocol)
    {
        IReadOnlyList<SyntaxArgument> arguments = SyntaxArgument.Parse(spec.Syntax);
        bool hasArguments = arguments.Count > 0 && spec.Subcommands.Count == 0;
        reply.MapHeader(4 + (hasArguments ? 1 : 0) + (spec.Subcommands.Count > 0 ? 1 : 0), protocol);
        WritePair(reply, "summary", spec.Summary);
        WritePair(reply, "since", spec.Since);
        WritePair(reply, "group", spec.Group);
        WritePair(reply, "complexity", spec.Complexity);
        if (hasArguments)
        {
            reply.Bulk("arguments"u8);
            WriteArguments(reply, spec, arguments, protocol);
        }
        if (spec.Subcommands.Count == 0)
            return;
        reply.Bulk("subcommands"u8);
        (string, CommandSpec)[] subcommands = UnderEachName(spec.Subcommands);
        reply.MapHeader(subcommands.Length, protocol);
        foreach ((string name, CommandSpec subcommand) in subcommands)
        {
            reply.Bulk(name);
            WriteDocumentation(reply, subcommand, protocol);
        }
    }

    private static void WritePair(ByteWriter reply, string name, string value)
    {
        reply.Bulk(name);
        reply.Bulk(value);
    }

    private static void WriteArguments(ByteWriter reply, CommandSpec spec, IReadOnlyList<SyntaxArgument> arguments, RespProtocol protocol)
    {
        reply.ArrayHeader(arguments.Count);
        foreach (SyntaxArgument argument in arguments)
        {
            bool hasFlags = argument.IsOptional || argument.IsMultiple;
            bool isKey = argument.Type == "key" && !spec.Keys.IsNone;
            reply.MapHeader(2 + (isKey ? 1 : 0) + (argument.Token is null ? 0 : 1) + (hasFlags ? 1 : 0) + (argument.Parts.Count > 0 ? 1 : 0), protocol);
            WritePair(reply, "name", argument.Name);
            WritePair(reply, "type", argument.Type);
            if (isKey)
            {
                reply.Bulk("key_spec_index"u8);
                reply.Integer(KeySpecificationIndex(spec, argument));
            }
            if (argument.Token is not null)
                WritePair(reply, "token", argument.Token);
            if (hasFlags)
            {
                reply.Bulk("flags"u8);
                string[] flags = argument.IsOptional && argument.IsMultiple ? ["optional", "multiple"] : [argument.IsOptional ? "optional" : "multiple"];
                WriteWords(reply, argument.RepeatsToken ? [.. flags, "multiple_token"] : flags, protocol);
            }
            if (argument.Parts.Count == 0)
                continue;
            reply.Bulk("arguments"u8);
            WriteArguments(reply, spec, argument.Parts, protocol);
        }
    }

    /// <summary>
    /// Key specifications are in the order of the key arguments, except that a key after a keyword, such as the STORE
    /// destination of SORT, has the last one.
    /// </summary>
    private static int KeySpecificationIndex(CommandSpec spec, SyntaxArgument key)
    {
        int last = Math.Max(CountKeySpecifications(spec).Total - 1, 0);
        int position = KeyNames(SyntaxArgument.Parse(spec.Syntax)).TakeWhile(name => name != key.Name).Count();
        return key.Token is null ? Math.Min(position, last) : last;
    }

    private static IEnumerable<string> KeyNames(IEnumerable<SyntaxArgument> arguments) =>
        arguments.SelectMany(static argument => argument.Type == "key" ? [argument.Name] : KeyNames(argument.Parts));

    /// <summary>Counts the specifications of keys at fixed positions, after a count and at unknown positions.</summary>
    private static (int Plain, int Counted, int Unknown, int Total) CountKeySpecifications(CommandSpec spec)
    {
        int counted = spec.Keys.NumKeysAt > 0 ? 1 : 0;
        int unknown = spec.KeySpecFlags.Count(static use => use[0] == KeySpecFlags.UnknownPosition);
        int positional = spec.Keys.First == 0 ? 0 : Math.Max(spec.KeySpecFlags.Count - counted - unknown, 1);
        return (positional, counted, unknown, positional + counted + unknown + (spec.Keys.Keyword is null ? 0 : 1));
    }

    /// <summary>
    /// Writes one key specification for all keys, or one per key if the keys are accessed differently.
    /// </summary>
    private static void WriteKeySpecifications(ByteWriter reply, CommandSpec spec, RespProtocol protocol)
    {
        KeyPositions keys = spec.Keys;
        (int positional, int counted, int unknown, int total) = CountKeySpecifications(spec);
        reply.SetHeader(total, protocol);
        for (int index = 0; index < positional; index++)
        {
            bool isLast = index == positional - 1;
            int last = positional == 1 || isLast ? (keys.Last < 0 ? keys.Last : keys.Last - keys.First - index) : 0;
            WriteKeySpecification(
                reply, KeySpecFlags.Declared(spec, index), keys.First + index, "range",
                ["lastkey", "keystep", "limit"], [last, keys.Step, 0], protocol);
        }
        if (counted > 0)
            WriteKeySpecification(
                reply, KeySpecFlags.Declared(spec, positional), keys.NumKeysAt, "keynum",
                ["keynumidx", "firstkey", "keystep"], [0, 1, Math.Max(keys.Step, 1)], protocol);
        for (int index = positional + counted; index < positional + counted + unknown; index++)
            WriteUnknownKeys(reply, KeySpecFlags.Declared(spec, index)[1..], protocol);
        if (keys.Keyword is not null)
            WriteKeysAfterKeyword(reply, spec, protocol);
    }

    private static void WriteUnknownKeys(ByteWriter reply, string[] flags, RespProtocol protocol)
    {
        reply.MapHeader(3, protocol);
        reply.Bulk("flags"u8);
        WriteWords(reply, flags, protocol);
        foreach (string part in new[] { "begin_search", "find_keys" })
        {
            reply.Bulk(part);
            reply.MapHeader(2, protocol);
            WritePair(reply, "type", "unknown");
            reply.Bulk("spec"u8);
            reply.MapHeader(0, protocol);
        }
    }

    private static void WriteKeysAfterKeyword(ByteWriter reply, CommandSpec spec, RespProtocol protocol)
    {
        bool isExact = spec.Keys.FindRange is null;
        string[] flags = KeySpecFlags.Declared(spec);
        BeginKeySpecification(reply, isExact ? flags : [.. flags, "incomplete"], "keyword", protocol);
        reply.MapHeader(2, protocol);
        WritePair(reply, "keyword", spec.Keys.Keyword!);
        reply.Bulk("startfrom"u8);
        reply.Integer(spec.Keys.KeywordSearchStart);
        WriteKeyRange(reply, "range", ["lastkey", "keystep", "limit"], [-1, 1, isExact ? 2 : 0], protocol);
    }

    private static void WriteKeySpecification(
        ByteWriter reply, string[] flags, int first, string type, ReadOnlySpan<string> names, ReadOnlySpan<int> numbers, RespProtocol protocol)
    {
        BeginKeySpecification(reply, flags, "index", protocol);
        reply.MapHeader(1, protocol);
        reply.Bulk("index"u8);
        reply.Integer(first);
        WriteKeyRange(reply, type, names, numbers, protocol);
    }

    private static void BeginKeySpecification(ByteWriter reply, string[] flags, string type, RespProtocol protocol)
    {
        reply.MapHeader(3, protocol);
        reply.Bulk("flags"u8);
        WriteWords(reply, flags, protocol);
        reply.Bulk("begin_search"u8);
        reply.MapHeader(2, protocol);
        WritePair(reply, "type", type);
        reply.Bulk("spec"u8);
    }

    private static void WriteKeyRange(ByteWriter reply, string type, ReadOnlySpan<string> names, ReadOnlySpan<int> numbers, RespProtocol protocol)
    {
        reply.Bulk("find_keys"u8);
        reply.MapHeader(2, protocol);
        WritePair(reply, "type", type);
        reply.Bulk("spec"u8);
        reply.MapHeader(names.Length, protocol);
        for (int i = 0; i < names.Length; i++)
        {
            reply.Bulk(names[i]);
            reply.Integer(numbers[i]);
        }
    }
}
