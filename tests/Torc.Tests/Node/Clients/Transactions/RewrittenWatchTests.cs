using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Tests.Node.Replication.Transactions.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests WATCH when a command that changes nothing finds a stale replica, and rewrites the row with a new version. A
/// rewrite mark in the row records the version of the last real change, so that EXEC need not abort.
/// </summary>
public sealed class RewrittenWatchTests
{
    private const string Read = "TORC.CONSISTENCY WRITE ALL|MULTI|GET a|GET b|EXEC";
    private const string FailedSet = "TORC.CONSISTENCY WRITE ALL|SET a 5 NX";

    [Theory]
    [InlineData(Read, "*1 :2")]
    [InlineData(FailedSet, "*1 :2")]
    [InlineData($"{FailedSet}|SET a 1", "*-1")]
    [InlineData($"{Read}|INCR a|DECR a", "*-1")]
    [InlineData($"INCRBY a 0|{Read}", "*-1")]
    public void Exec_aborts_only_if_another_client_has_written_the_key(string other, string reply)
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            stage.Delay(static (_, to, kind) => to == 2 && kind is Kind.Write or Kind.Read);
            stage[0].CallPipelined("SET a 1");
            stage.LoseDelayed();
            stage.Delay(static (_, to, kind) => to == 2 && kind == Kind.Read);
            stage[0].CallAndWait("WATCH", "a").ShouldEndWith("+OK");
            stage.LoseDelayed();
            stage.Heal();

            (stage[2].CallPipelined(other.Split('|')) + stage.Await(2, 200)).ShouldNotContain("-E");
            stage.Cluster.Elapse(int.CreateChecked(stage.Cluster.Options.UpdateLifetimeMs));

            stage[0].CallPipelined("MULTI", "INCR a", "EXEC").ShouldBe($"+OK +QUEUED {reply}");
        }
    }

    [Fact]
    public void A_mark_that_an_earlier_release_copied_into_a_later_row_is_ignored()
    {
        Version changed = new(1_000, 1), rewritten = new(2_000, 1);
        using var requestIds = new ByteWriter();
        RewriteMarks.Write(requestIds, rewritten, changed);

        RewriteMarks.LastChangeOf(rewritten, requestIds.Written).ShouldBe(changed);
        RewriteMarks.LastChangeOf(rewritten.SecondSuccessor, requestIds.Written).ShouldBe(rewritten.SecondSuccessor);
        ReadOnlySpan<byte> bytes = requestIds.Written;
        RowRequestIds.TryRead(ref bytes, out RowRequestEntry mark).ShouldBeTrue();
        (mark.Id.Node, mark.Reply.Length, bytes.Length).ShouldBe(((ushort)0xFFFD, 32, 0));
    }
}
