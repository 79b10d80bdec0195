using System.Globalization;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Transactions;

/// <summary>Translates replies into transaction outcomes, in the notation of <see cref="TransactionModel"/>.</summary>
internal static class TransactionReplies
{
    private const string NoSuchKey = "ERR no such key";

    /// <summary>Records a transaction's outcome. Returns false if the reply is an unexpected error.</summary>
    /// <param name="unit">The transaction to complete.</param>
    /// <param name="form">How the transaction was sent.</param>
    /// <param name="last">The reply to its last request, or null if there is none.</param>
    /// <param name="nowMicros">The time at which the reply arrived.</param>
    public static bool TryComplete(Operation unit, TransactionForm form, RespValue? last, long nowMicros)
    {
        if (last is null)
        {
            History.Complete(unit, OperationOutcome.Unknown, nowMicros);
            return true;
        }
        string word = last.IsError ? last.Text.Split(' ')[0] : "";
        if (word is "TIMEOUT")
        {
            History.Complete(unit, OperationOutcome.Unknown, nowMicros);
            return true;
        }
        // If a command is rejected while it is being queued, EXEC rejects the whole transaction.
        if (word == "EXECABORT" || ReplyReading.IsRefusal(word))
        {
            History.Complete(unit, OperationOutcome.Refused, nowMicros);
            return true;
        }
        Func<RespValue, string> textOf = TransactionPlan.KindOf(unit.Key) == GroupKind.Lists ? TextInOrderOf : TextOf;
        if (form == TransactionForm.Command || last.IsError)
            unit.Answer = textOf(last);
        else
            unit.Answer = last.IsNull ? TransactionModel.Aborted : string.Join(';', last.Items.Select(textOf));
        History.Complete(unit, OperationOutcome.Done, nowMicros);
        return !last.IsError || last.Text == NoSuchKey;
    }

    public static string TextOf(RespValue reply) => reply.Kind switch
    {
        RespKind.Null => TransactionModel.Nil,
        RespKind.Integer => reply.Integer.ToString(CultureInfo.InvariantCulture),
        RespKind.Array => TransactionModel.Members(reply.Items.Select(static member => member.Text)) ?? TransactionModel.Nil,
        _ => reply.Text == NoSuchKey ? TransactionModel.NoSuchKey : reply.Text,
    };

    private static string TextInOrderOf(RespValue reply) => reply is { Kind: RespKind.Array, Items.Count: > 0 }
        ? string.Join(',', reply.Items.Select(static element => element.Text))
        : TextOf(reply);
}
