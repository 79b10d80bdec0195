using System.Globalization;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Clients;

/// <summary>Translates replies into the outcomes of operations in the history.</summary>
internal static class ReplyReading
{
    /// <summary>The error codes that guarantee that the command had no effect.</summary>
    private static readonly string[] RefusalCodes = ["UNAVAILABLE", "LOADING", "BUSY", "DISKFULL", "DAMAGED", "STALEMAP"];

    /// <summary>The errors that INCR returns if the value cannot be incremented.</summary>
    private static readonly string[] IncrementErrors = ["ERR value is not an integer", "ERR increment or decrement would overflow"];

    private static readonly string[] TooLarge = ["ERR the value is too large", "ERR string exceeds maximum allowed size"];

    /// <summary>Returns whether an error code guarantees that the command had no effect.</summary>
    public static bool IsRefusal(string code) => RefusalCodes.Contains(code);

    /// <summary>
    /// Returns whether the reply is an error that guarantees that the command had no effect. This includes values that
    /// are too large for the simulator's small log segments.
    /// </summary>
    public static bool IsRefused(RespValue reply) => reply.IsError
        && (IsRefusal(reply.Text.Split(' ')[0])
        || Array.Exists(TooLarge, text => reply.Text.StartsWith(text, StringComparison.Ordinal)));

    /// <summary>Records the operation's outcome. Returns false if the reply is not valid for the command.</summary>
    public static bool TryComplete(Operation operation, RespValue reply, long nowMicros)
    {
        if (operation.IsFlush)
        {
            // After any error, some partitions may still have been flushed.
            bool isDone = reply is { IsError: false, Text: "OK" };
            History.Complete(operation, isDone ? OperationOutcome.Done : OperationOutcome.Unknown, nowMicros);
            return isDone || reply.IsError;
        }
        if (operation.Key[0] == StreamPlan.Family && TryCompleteStream(operation, reply, nowMicros))
            return true;
        if (reply.IsError)
            return TryCompleteWithError(operation, reply.Text, nowMicros);
        if (operation.Kind == OperationKind.Read && CollectionPlan.IsCollection(operation.Key[0]))
            return TryCompleteCollection(operation, reply, nowMicros);
        if (operation.Kind == OperationKind.ChangeElement)
        {
            operation.Answer = reply.IsNull ? null : reply.Kind == RespKind.Integer ? reply.Integer.ToString(CultureInfo.InvariantCulture) : reply.Text;
            History.Complete(operation, OperationOutcome.Done, nowMicros);
            return reply.Kind is RespKind.Integer or RespKind.Bulk or RespKind.Null;
        }
        if (operation.Kind == OperationKind.Read)
        {
            if (!reply.IsNull && reply.Kind != RespKind.Bulk)
                return false;
            History.CompleteRead(operation, reply.IsNull ? null : reply.Text, nowMicros);
            return true;
        }
        OperationOutcome? outcome = operation.Kind switch
        {
            OperationKind.Write when reply.Text == "OK" => OperationOutcome.Done,
            OperationKind.WriteIfAbsent when reply.IsNull => OperationOutcome.NotApplied,
            OperationKind.WriteIfAbsent when reply.Text == "OK" => OperationOutcome.Done,
            OperationKind.Append or OperationKind.Increment when reply.Kind == RespKind.Integer => OperationOutcome.Done,
            OperationKind.ReadAndDelete when reply.IsNull || reply.Kind == RespKind.Bulk => OperationOutcome.Done,
            OperationKind.Delete or OperationKind.Expire when reply is { Kind: RespKind.Integer, Integer: 1 } => OperationOutcome.Done,
            OperationKind.Delete or OperationKind.Expire when reply is { Kind: RespKind.Integer, Integer: 0 } => OperationOutcome.NotApplied,
            _ => null,
        };
        operation.Answer = operation.Kind switch
        {
            OperationKind.Append or OperationKind.Increment => reply.Integer.ToString(CultureInfo.InvariantCulture),
            OperationKind.ReadAndDelete when !reply.IsNull => reply.Text,
            _ => null,
        };
        if (outcome is { } known)
            History.Complete(operation, known, nowMicros);
        return outcome is not null;
    }

    /// <summary>
    /// Records the outcome of a stream command. Returns false for errors that are not specific to streams.
    /// </summary>
    private static bool TryCompleteStream(Operation operation, RespValue reply, long nowMicros)
    {
        if (operation.Kind != OperationKind.Read)
        {
            if (!StreamPlan.TryParseReply(reply, out string? answer))
                return false;
            operation.Answer = answer;
            History.Complete(operation, OperationOutcome.Done, nowMicros);
            return true;
        }
        bool isAbsent = reply is { IsError: true, Text: "ERR no such key" };
        if (isAbsent || reply.Kind == RespKind.Array)
            History.CompleteRead(operation, isAbsent ? null : StreamPlan.StateOf(reply), nowMicros);
        return isAbsent || reply.Kind == RespKind.Array;
    }

    private static bool TryCompleteCollection(Operation operation, RespValue reply, long nowMicros)
    {
        if (reply.Kind != RespKind.Array)
            return false;
        string[] command = CollectionPlan.ReadCommand(operation.Key), words = [.. reply.Items.Select(static item => item.Text)];
        bool hasPairs = command[0][0] is 'H' or 'Z';
        IEnumerable<string> elements = hasPairs ? words.Chunk(2).Select(static pair => $"{pair[0]}={pair[1]}") : words;
        History.CompleteRead(operation, CollectionModel.Text(command[0], elements), nowMicros);
        return true;
    }

    private static bool TryCompleteWithError(Operation operation, string text, long nowMicros)
    {
        string code = text.Split(' ', 2)[0];
        if (code == "TIMEOUT")
            History.Complete(operation, OperationOutcome.Unknown, nowMicros);
        else if (RefusalCodes.Contains(code) || TooLarge.Any(text.StartsWith))
            History.Complete(operation, OperationOutcome.Refused, nowMicros);
        else if (operation.Kind == OperationKind.Increment && IncrementErrors.Any(text.StartsWith))
            History.Complete(operation, OperationOutcome.NotApplied, nowMicros);
        else
            return false;
        return true;
    }
}
