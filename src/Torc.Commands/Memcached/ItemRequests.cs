using Torc.Protocols.Memcached;

namespace Torc.Commands.Memcached;

/// <summary>Maps a memcached request to one of the <see cref="ItemCommands"/> and to the format of its reply.</summary>
internal static class ItemRequests
{
    /// <summary>Returns whether a read may also modify the item.</summary>
    public static bool Touches(MemcachedRequest request) => request.Ttl is not null || request.CreateOnMissTtl is not null || request.RecacheTtl is not null;

    /// <param name="request">A single-key request.</param>
    /// <param name="draft">Receives the command.</param>
    /// <param name="isAuthenticated">
    /// If false, the value and the options are omitted, because an unauthenticated client may send only short commands,
    /// and the command will be refused anyway.
    /// </param>
    public static ReplyForm Write(MemcachedRequest request, CommandDraft draft, bool isAuthenticated)
    {
        switch (request.Verb)
        {
            case MemcachedVerb.Store:
                draft.Begin(ItemCommands.Set, request.Key).Add(isAuthenticated ? request.Value.Written : default);
                if (isAuthenticated)
                    AddStore(request, draft);
                return request.IsMeta ? ReplyForm.MetaStore : ReplyForm.Stored;
            case MemcachedVerb.Delete:
                draft.Begin(ItemCommands.Delete, request.Key);
                if (isAuthenticated)
                    AddWriteOptions(request, draft).With(ItemOption.Invalidate, request.MarksStale).With(ItemOption.Empty, request.ClearsValue);
                return request.IsMeta ? ReplyForm.MetaDelete : ReplyForm.Deleted;
            case MemcachedVerb.Count: // incr, decr and ma
                draft.Begin(ItemCommands.Increment, request.Key).Add(request.Delta);
                if (isAuthenticated)
                    AddArithmetic(request, draft);
                return request.IsMeta ? ReplyForm.MetaArithmetic : ReplyForm.Number;
            case MemcachedVerb.Describe:
                draft.Begin(ItemCommands.Peek, request.Key).With(ItemOption.WithCas);
                return ReplyForm.MetaDebug;
            default:
                // A passive read does not count as an access of the item.
                draft.Begin(Touches(request) ? ItemCommands.Touch : request.SkipsAccessUpdate ? ItemCommands.Peek : ItemCommands.Get, request.Key);
                if (isAuthenticated)
                    AddRead(request, draft);
                return request.Verb == MemcachedVerb.Touch ? ReplyForm.Touched
                    : request.IsMeta ? ReplyForm.MetaGet
                    : request.WantsCas ? ReplyForm.ValueWithCas : ReplyForm.Value;
        }
    }

    private static void AddStore(MemcachedRequest request, CommandDraft draft)
    {
        ItemOption mode = request.Mode switch
        {
            MemcachedMode.Add => ItemOption.Add,
            MemcachedMode.Replace => ItemOption.Replace,
            MemcachedMode.Append => ItemOption.Append,
            MemcachedMode.Prepend => ItemOption.Prepend,
            _ => ItemOption.None,
        };
        // WITHCAS returns all of the item's metadata, which the meta flag s (size) needs too.
        AddWriteOptions(request, draft).With(mode, mode != ItemOption.None).With(ItemOption.Flags, request.Flags == 0 ? null : (uint?)request.Flags)
            .With(ItemOption.Vivify, request.CreateOnMissTtl).With(ItemOption.Invalidate, request.MarksStale)
            .With(ItemOption.WithCas, request.WantsCas || request.ReplyFlags.Written.IndexOf(" s"u8) >= 0);
    }

    private static void AddArithmetic(MemcachedRequest request, CommandDraft draft) =>
        AddWriteOptions(request, draft).With(ItemOption.Decr, request.Mode == MemcachedMode.Decrement).With(ItemOption.WithValue, request.WantsValue)
            .With(ItemOption.Vivify, request.CreateOnMissTtl).With(ItemOption.Initial, request.InitialValue == 0 ? null : (ulong?)request.InitialValue);

    private static CommandDraft AddWriteOptions(MemcachedRequest request, CommandDraft draft) =>
        draft.With(ItemOption.Ttl, request.Ttl).With(ItemOption.Cas, request.Cas).With(ItemOption.NewCas, request.NewCas);

    private static void AddRead(MemcachedRequest request, CommandDraft draft)
    {
        draft.With(ItemOption.WithValue, request.WantsValue).With(ItemOption.WithCas, request.WantsCas);
        if (Touches(request))
        {
            draft.With(ItemOption.Ttl, request.Ttl).With(ItemOption.Vivify, request.CreateOnMissTtl).With(ItemOption.Recache, request.RecacheTtl)
                .With(ItemOption.NewCas, request.NewCas).With(ItemOption.Claim, request.IsMeta);
        }
    }
}
