using System.Globalization;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Transactions;

/// <summary>
/// The reference model of a transaction's effect on its group of keys. A transaction is written as commands separated
/// by <c>;</c>, such as <c>INCRBY a -3;INCRBY b 3</c>, and its replies are joined the same way. <c>EXPECT a 5</c>
/// models a watched key: the other commands run only if the key has that value.
/// </summary>
internal static class TransactionModel
{
    /// <summary>The reply of a transaction that did not run because a watched key had changed.</summary>
    public const string Aborted = "aborted";

    /// <summary>The model's notation for a null reply, and for the error from renaming a missing key.</summary>
    public const string Nil = "-", NoSuchKey = "none";

    /// <summary>Runs a transaction on a serialized state, and returns the expected reply and the next state.</summary>
    public static (string Answer, string? Next) Run(Operation transaction, string? text)
    {
        if (transaction.Answer == Aborted)
            return (Aborted, text);
        var state = new TransactionState(text);
        var answers = new List<string>();
        foreach (string command in transaction.Value!.Split(';'))
        {
            string[] words = command.Split(' ');
            if (words[0] == "EXPECT" && (state[words[1]] ?? Nil) != words[2])
                return (Aborted, text);
            if (words[0] != "EXPECT")
                answers.Add(Run(words, state));
        }
        return (string.Join(';', answers), state.ToString());
    }

    private static string Run(string[] words, TransactionState state)
    {
        string? value = state[words[1]];
        switch (words[0])
        {
            case "GET" or "SMEMBERS" or "LRANGE":
                return value ?? Nil;
            case "SET":
                state[words[1]] = words[2];
                return "OK";
            case "INCRBY":
                return state[words[1]] =
                    (long.Parse(value ?? "0", CultureInfo.InvariantCulture)
                    + long.Parse(words[2], CultureInfo.InvariantCulture))
                    .ToString(CultureInfo.InvariantCulture);
            case "RENAME" when value is null:
                return NoSuchKey;
            case "RENAME":
                state[words[1]] = null;
                state[words[2]] = value;
                return "OK";
            case "SADD":
                return Add(state, words[1], words[2]) ? "1" : "0";
            case "SMOVE" when value is null || !value.Split(',').Contains(words[3]):
                return "0";
            case "SMOVE":
                state[words[1]] = Members(value.Split(',').Where(member => member != words[3]));
                Add(state, words[2], words[3]);
                return "1";
            case "MSET":
                state[words[1]] = words[2];
                state[words[3]] = words[4];
                return "OK";
            case "COPY":
                state[words[2]] = value ?? state[words[2]];
                return value is null ? "0" : "1";
            case "LPUSH":
                return Push(state, words[1], words[2]).ToString(CultureInfo.InvariantCulture);
            case "RPOP" or "RPOPLPUSH" when value is null:
                return Nil;
            case "RPOP" or "RPOPLPUSH":
                string[] elements = value.Split(',');
                state[words[1]] = string.Join(',', elements[..^1]);
                if (words[0] == "RPOPLPUSH")
                    Push(state, words[2], elements[^1]);
                return elements[^1];
            default:
                throw new ArgumentException($"no model for {words[0]}", nameof(words));
        }
    }

    /// <summary>Serializes the members of a set in sorted order. Returns null for an empty set.</summary>
    public static string? Members(IEnumerable<string> members) => string.Join(',', members.Order(StringComparer.Ordinal)) is { Length: > 0 } text ? text : null;

    private static int Push(TransactionState state, string key, string element)
    {
        string[] elements = [element, .. state[key]?.Split(',') ?? []];
        state[key] = string.Join(',', elements);
        return elements.Length;
    }

    private static bool Add(TransactionState state, string key, string member)
    {
        string[] members = state[key]?.Split(',') ?? [];
        if (members.Contains(member))
            return false;
        state[key] = Members([.. members, member]);
        return true;
    }
}
