using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// Transfers money between accounts that share a hash tag, and counts each transfer in the same transaction. Between
/// transfers, it checks the total balance.
/// </summary>
internal sealed class TransferClient(int number, TorcNode node, int seed) : NodeClient(node)
{
    internal const int Accounts = 5, Balance = 1_000;
    private const int PauseMs = 5;

    private readonly Random _random = new(seed + number);

    internal string Counter { get; } = string.Create(CultureInfo.InvariantCulture, $"{{bank}}transfers:{number}");

    internal int Sent { get; private set; }

    internal int Answered { get; private set; }

    internal int Audits { get; private set; }

    internal static string AccountAt(int account) => string.Create(CultureInfo.InvariantCulture, $"{{bank}}account:{account}");

    /// <summary>Reads the total of all accounts in one transaction. Returns null on an error reply.</summary>
    internal static long? SumOf(RespClient connection)
    {
        connection.Append("MULTI");
        connection.Append(["MGET", .. Enumerable.Range(0, Accounts).Select(AccountAt)]);
        connection.Append("EXEC");
        RespValue reply = ReadLastReply(connection, 3);
        return RespClient.IsError(reply) || RespClient.IsError(reply.Items[0])
            ? null
            : reply.Items[0].Items.Sum(static balance => long.Parse(RespClient.TextOf(balance)!, CultureInfo.InvariantCulture));
    }

    protected override void Send(RespClient connection)
    {
        Thread.Sleep(PauseMs);
        if (_random.Next(3) == 0)
            Audit(connection);
        else
            Transfer(connection);
    }

    private void Transfer(RespClient connection)
    {
        string amount = string.Create(CultureInfo.InvariantCulture, $"{_random.Next(1, 100)}");
        connection.Append("MULTI");
        connection.Append("DECRBY", AccountAt(_random.Next(Accounts)), amount);
        connection.Append("INCRBY", AccountAt(_random.Next(Accounts)), amount);
        connection.Append("INCR", Counter);
        connection.Append("EXEC");
        Sent++;
        RespValue reply = ReadLastReply(connection, 5);
        if (!RespClient.IsError(reply) && reply.Items.All(static one => one.Kind == RespKind.Integer))
            Answered++;
    }

    private void Audit(RespClient connection)
    {
        if (SumOf(connection) is not { } sum)
            return;
        Audits++;
        if (sum != Accounts * Balance)
            Report($"the total balance is {sum}");
    }

    private static RespValue ReadLastReply(RespClient connection, int replies)
    {
        connection.Flush();
        for (; replies > 1; replies--)
            connection.ReadReply();
        return connection.ReadReply();
    }
}
