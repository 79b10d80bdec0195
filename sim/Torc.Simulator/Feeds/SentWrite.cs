using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Feeds;

internal enum WriteForm
{
    Command,

    /// <summary>TORC.REQUEST, which is repeated while its outcome is unknown.</summary>
    Request,
    Multi,
    WatchedMulti,
    Script,
}

/// <summary>One command of a write, and the change feed entries that it produces if it has an effect.</summary>
internal sealed record WriteStep(string[] Command, params SentChange[] Changes)
{
    /// <summary>
    /// Whether the command may have no effect, which it reports with nil, an error or a number below 1.
    /// </summary>
    public bool IsConditional { get; init; }

    /// <summary>Whether the reply ends with the token (the unique value) that the command has removed.</summary>
    public bool ReturnsToken { get; init; }

    public void Complete(RespValue reply)
    {
        RespValue? last = reply.Kind == RespKind.Array ? reply.Items is [.., var item] ? item : null : reply;
        bool isApplied = !IsConditional
            || last is not (null or { IsNull: true } or { IsError: true } or { Kind: RespKind.Integer, Integer: < 1 });
        foreach (SentChange change in Changes)
        {
            change.Outcome = isApplied ? OperationOutcome.Done : OperationOutcome.NotApplied;
            change.Token = isApplied && ReturnsToken ? last!.Text : change.Token;
            change.Result = change.Event == "incrby" ? $"{reply.Integer}" : null;
        }
    }
}

/// <summary>A change of one key that a client has asked for.</summary>
internal sealed class SentChange(string key, string keyEvent, string? token = null)
{
    public string Key => key;

    public string Event => keyEvent;

    /// <summary>
    /// A unique value that identifies the feed entry among those with this key and event. If null, only the number of
    /// entries is checked.
    /// </summary>
    public string? Token { get; set; } = token;

    /// <summary>The new value, if the reply has shown it.</summary>
    public string? Result { get; set; }

    public OperationOutcome Outcome { get; set; } = OperationOutcome.Unknown;

    public SentWrite Write { get; set; } = null!;

    /// <summary>The position of this change among all changes, in the order in which they were sent.</summary>
    public int Number { get; set; }

    public override string ToString() => $"{Event} {Key} {Token} ({Outcome}, {Write})";
}

/// <summary>A command, transaction or script that a writer has sent.</summary>
internal sealed class SentWrite(int client, WriteForm form, WriteStep[] steps)
{
    public int Client => client;

    public WriteForm Form => form;

    public WriteStep[] Steps => steps;

    public IEnumerable<SentChange> Changes => steps.SelectMany(static step => step.Changes);

    public long SentMicros { get; set; }

    public long AnsweredMicros { get; set; }

    /// <summary>Whether the write was sent after the feed had started, and must therefore appear in it.</summary>
    public bool MustBeCaptured { get; set; }

    public int Retries { get; set; }

    public string? Error { get; set; }

    public override string ToString() =>
        $"{form} of client {client}, {SentMicros} to {AnsweredMicros} us, {Retries} retries {Error}".TrimEnd();
}
