using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Documents;

/// <summary>Helpers that send a command to an in-process test node and parse its reply.</summary>
internal static class Replies
{
    public static RespValue Ask(this LoopNode node, params string[] command) =>
        node.Ask([.. command.Select(Encoding.UTF8.GetBytes)]);

    public static RespValue Ask(this LoopNode node, byte[][] command)
    {
        ReadOnlySpan<byte> reply = node.CallForBytes(command);
        new RespReplyReader().Read(ref reply, out RespValue? value, out _).ShouldBe(ReplyOutcome.Reply);
        return value!;
    }

    /// <summary>Copies a key with DUMP and RESTORE.</summary>
    public static void CopyByDump(this LoopNode node, string from, string to) =>
        node.Ask(["RESTORE"u8.ToArray(), Encoding.UTF8.GetBytes(to), "0"u8.ToArray(),
            node.Ask("DUMP", from).Bytes.ToArray()]).Text.ShouldBe("OK");

    public static T Pick<T>(this SeededRandom random, params T[] all) => all[random.Below(all.Length)];
}
