using System.Text.RegularExpressions;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Checking;

/// <summary>
/// Tries recorded commands on the <see cref="TrialNode"/>, and reports the errors that do not depend on the data. The
/// node lacks the source's keys, so errors such as WRONGTYPE or NOGROUP mean nothing.
/// </summary>
/// <remarks>
/// A command runs inside MULTI, where it cannot block, and where an error that only Torc returns can be recognized
/// because it fails the whole EXEC. Syntax errors have no such mark, so they are recognized by their text.
/// </remarks>
internal sealed partial class CommandTrial(TrialNode node, Findings findings)
{
    internal void Try(RecordedCommand command, bool isInTransaction)
    {
        if (FormToTry(command) is not { } form || RefusalOf(command, form, isInTransaction) is not { } error)
            return;
        node.Call("CONFIG", "SET", "compatibility", "valkey");
        bool isValkeySyntax = RefusalOf(command, form, isInTransaction) is null;
        node.Call("CONFIG", "SET", "compatibility", "redis");
        if (isValkeySyntax)
        {
            findings.Add(Rules.Setting, command.Title,
                "Torc accepts these arguments only with compatibility = valkey.", command);
            return;
        }
        findings.Add(Rules.RefusedCommand, command.Title,
            $"Torc answers: {RedactedError.Of(error, command.Arguments)}", command);
    }

    /// <summary>A script is only compiled, because the commands that it has called are tried one by one.</summary>
    private static object[]? FormToTry(RecordedCommand command) => command switch
    {
        { Name: "eval" or "eval_ro", Arguments: [_, var script, ..] } => ["SCRIPT", "LOAD", script],
        { Name: "psubscribe", Arguments: [_, _, ..] patterns } =>
            ["PUBSUB", "CHANNELS", patterns.Skip(1).MaxBy(static pattern => pattern.Length)!],
        { Name: "client|tracking" } or { IsAboutData: true, Spec.IsScript: false } => [.. command.Arguments],
        _ => null,
    };

    [GeneratedRegex("syntax|unknown (?!index|alias)|unsupported|not support|unrecognized|wrong number of|mandatory"
        + "|not compatible|invalid (option|path|json ?path|language|field type)|bad arguments|no such reducer"
        + "|db index is out of range|error compiling|limit is|at most|too (long|large|many|deep)|nested"
        + "|multiple condition",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Refusal();

    private static bool IsRefusal(RespValue reply, RecordedCommand command) => reply.IsError && !IsOverload(reply)
        && (Refusal().IsMatch(reply.Text)
            || (reply.Text.Contains("float", StringComparison.Ordinal) && command.Arguments.Any(IsHexadecimal)));

    /// <summary>Whether the error is due to the trial node's own lack of memory or time.</summary>
    private static bool IsOverload(RespValue error) =>
        error.Text.Split(' ')[0] is "OOM" or "BUSY" or "TIMEOUT" or "UNAVAILABLE";

    private static bool IsHexadecimal(byte[] number) =>
        number.AsSpan().TrimStart("+-(["u8) is [(byte)'0', (byte)'x' or (byte)'X', ..];

    private string? RefusalOf(RecordedCommand command, object[] form, bool isInTransaction)
    {
        int database = command.Database % KeyspaceSettings.UserKeyspacesMax;
        bool blocks = Capabilities.Blocks(command.Spec!);
        if (command.Name == "client|tracking")
            return IfRefusal(RunAlone(database, form, thenResets: true));
        if (command.Keys.Exists(static key => key.Key.Length > Capabilities.ChunkedKeyBytesMax) && !blocks)
            return IfRefusal(RunAlone(database, form));
        // A path is only parsed if the document exists.
        if (command.Name.StartsWith("json.", StringComparison.Ordinal) && command.Keys is [var document, ..])
            RunAlone(database, ["JSON.SET", document.Key, "$", "{}", "NX"]);
        using CommandBatch batch = CommandBatch.InDatabase(database).Add("MULTI").Add(form).Add("EXEC");
        RespValue[] replies = node.Call(batch);
        (RespValue queued, RespValue executed) = (replies[^2], replies[^1]);
        if (queued.IsError || !executed.IsError)
            return IfRefusal(queued.IsError ? queued : executed.Items[0]);
        // Some limits apply only in transactions.
        RespValue failure = isInTransaction || blocks ? executed : RunAlone(database, form);
        return failure.IsError && !IsOverload(failure) ? failure.Text : null;

        string? IfRefusal(RespValue reply) => IsRefusal(reply, command) ? reply.Text : null;
    }

    private RespValue RunAlone(int database, object[] form, bool thenResets = false)
    {
        using CommandBatch batch = CommandBatch.InDatabase(database).Add(form);
        return node.Call(thenResets ? batch.Add("RESET") : batch)[1];
    }
}
