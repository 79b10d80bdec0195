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
    /// <param name="transaction">The transaction to complete.</param>
    /// <param name="form">How the transaction was sent.</param>
    /// <param name="last">The reply to its last request, or null if there is none.</param>
    /// <param name="nowMicros">The time at which the reply arrived.</param>
    public static bool TryComplete(Operation transaction, TransactionForm form, RespValue? last, long nowMicros)
    {
        if (last is null)
        {
            History.Complete(transaction, OperationOutcome.Unknown, nowMicros);
            return true;
        }
        string errorCode = last.IsError ? last.Text.Split(' ')[0] : "";
        if (errorCode is "TIMEOUT")
        {
            History.Complete(transaction, OperationOutcome.Unknown, nowMicros);
            return true;
        }
        // If a command is rejected while it is being queued, EXEC rejects the whole transaction.
        if (errorCode == "EXECABORT" || ReplyReading.IsRefusal(errorCode))
        {
            History.Complete(transaction, OperationOutcome.Refused, nowMicros);
            return true;
        }
        Func<RespValue, string> textOf = TransactionPlan.KindOf(transaction.Key) == GroupKind.Lists ? TextInOrderOf : TextOf;
        if (form == TransactionForm.Command || last.IsError)
            transaction.Answer = textOf(last);
        else
            transaction.Answer = last.IsNull ? TransactionModel.Aborted : string.Join(';', last.Items.Select(textOf));
        History.Complete(transaction, OperationOutcome.Done, nowMicros);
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
