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

/// <summary>One command of a write, and the entries that it causes if it has an effect.</summary>
internal sealed record WriteStep(string[] Command, params SentChange[] Changes)
{
    /// <summary>A reply of null, or of a number below 1, means that it has changed nothing.</summary>
    public bool IsConditional { get; init; }

    /// <summary>The reply ends with the token that the command has removed.</summary>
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

    /// <summary>Identifies the entry among those with this key and event. Without it, entries are counted.</summary>
    public string? Token { get; set; } = token;

    /// <summary>The new value, if the reply has shown it.</summary>
    public string? Result { get; set; }

    public OperationOutcome Outcome { get; set; } = OperationOutcome.Unknown;

    public SentWrite Write { get; set; } = null!;

    /// <summary>Its position among all changes, in the order of sending.</summary>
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

    /// <summary>It was sent after the full feed had started.</summary>
    public bool MustBeCaptured { get; set; }

    public int Retries { get; set; }

    public string? Error { get; set; }

    public override string ToString() =>
        $"{form} of client {client}, {SentMicros} to {AnsweredMicros} us, {Retries} retries {Error}".TrimEnd();
}
