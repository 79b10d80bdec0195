using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>Injects a defect: a node confirms one step of deleting commit records without checking anything.</summary>
internal sealed class FalseSurveyReplies(Defect defect) : FrameTampering
{
    private SurveyStep SkippedStep => defect == Defect.UsedRecordsDeleted ? SurveyStep.Ended : SurveyStep.Released;

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        if (message.Kind != PeerMessageKind.SeriesSurvey || SeriesSurvey.Read(message.Body) is not { } survey
            || survey.Step != SkippedStep)
        {
            shard.OnPeerMessage(from, message);
            return;
        }
        survey.Write(shard.Commits.Links.BeginReply(survey.Node, PeerMessageKind.SeriesSurveyReply, survey.Shard));
        shard.Commits.Links.End();
    }
}
