using Torc.Commands;
using Torc.Commands.Search.Indexes;
using Torc.Core.Maps;
using Torc.Search.Definitions;
using Torc.Search.Running;
using Torc.Tests.Node;
using Torc.Tests.Node.Clients.Access;

namespace Torc.Tests.Commands.Indexes;

/// <summary>Tests the FT.* commands on three nodes, each with its own client.</summary>
public sealed class IndexCommandTests
{
    private readonly IndexedCluster _cluster = new(3);

    public IndexCommandTests()
    {
        _cluster.Fill(10);
        _cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
    }

    [Fact]
    public void Each_node_answers_as_soon_as_the_index_is_created()
    {
        for (int node = 0; node < 3; node++)
            _cluster.Keys(node, "@t:{odd}").ShouldBe("d:1 d:3 d:5 d:7 d:9");
        _cluster.Call(1, "FT.SEARCH", "i", "@n:[4 4]").ShouldBe("*3 :1 $3 d:4 *4 $1 n $1 4 $1 t $4 even");
        _cluster.Ask(2, "FT._LIST").ShouldBe("*1 $1 i");
        _cluster.Ask(2, "FT.TAGVALS i t").ShouldBe("*2 $4 even $3 odd");
        _cluster.Ask(1, "FT.EXPLAIN i @t:{odd}").ShouldContain("odd");
        _cluster.Ask(1, "FT.PROFILE i SEARCH QUERY @t:{odd} LIMIT 0 0").ShouldStartWith("*2 *1 :5 ");
        _cluster.Ask(1, "FT.PROFILE i AGGREGATE QUERY * GROUPBY 0 REDUCE SUM 1 @n AS sum").ShouldContain("$3 sum $2 45");
        IndexedCluster.Field(_cluster.Ask(2, "FT.INFO i"), "num_docs").ShouldBe("10");
        _cluster.Ask(2, "INFO search").ShouldContain("search_number_of_indexes:1 ");
    }

    [Theory]
    [InlineData(IndexedCluster.Create, "-Index already exists")]
    [InlineData("FT.SEARCH none *", "-No such index none")]
    [InlineData("FT.INFO none", "-Unknown index name")]
    [InlineData("FT.DROPINDEX none", "-Unknown Index name")]
    [InlineData("FT.DROPINDEX none DD", "-Unknown Index name")]
    [InlineData("FT.DROPINDEX i XX", "-ERR expected DD")]
    [InlineData("FT.ALIASDEL none", "-Alias does not exist")]
    [InlineData("FT.ALIASADD i i", "-Alias conflicts")]
    [InlineData("FT.ALTER i SCHEMA ADD t TAG", "-ERR Duplicate field")]
    [InlineData("FT.CURSOR READ i 7", "-Cursor not found")]
    [InlineData("FT.CURSOR READ i x", "-Bad cursor ID")]
    [InlineData("FT.CONFIG SET ON_TIMEOUT return", "-ERR ON_TIMEOUT is always fail")]
    [InlineData("FT.CONFIG SET NONE 1", "-ERR Invalid option")]
    public void Invalid_commands_are_refused(string command, string error) => _cluster.Ask(1, command).ShouldStartWith(error);

    [Fact]
    public void Indexes_require_database_0_and_cluster_level_5()
    {
        _cluster.Ask(1, "SELECT 1").ShouldBe("+OK");
        _cluster.Ask(1, "FT.CREATE j SCHEMA t TAG").ShouldBe("-Cannot create index on db != 0");
        _cluster.Ask(1, "HSET d:77 t odd").ShouldBe(":1");
        _cluster.Count(1).ShouldBe("10");
        _cluster.Ask(0, "SWAPDB 0 1").ShouldBe("+OK");
        _cluster.Keys(2).ShouldBe("d:77");
        new LoopCluster(1, levelMax: ClusterLevel.AtomicUpdates)[0].Call(IndexedCluster.Create.Split(' '))
            .ShouldStartWith("-ERR 'ft.create' requires cluster level 5");
    }

    [Theory]
    [InlineData("FT.CREATE j LANGUAGE greek SCHEMA t TEXT")]
    [InlineData("FT.CREATE j SCHEMA v VECTOR SVS-VAMANA 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2")]
    [InlineData("FT.CREATE j INDEXALL ENABLE SCHEMA t TEXT")]
    [InlineData("FT.CREATE j ON JSON SCHEMA $.a[?length(@)>1] AS a TAG")]
    [InlineData("FT.CREATE j ON JSON SCHEMA $.a[?match(@,'x')] AS a TAG")]
    [InlineData("FT.CREATE j ON JSON SCHEMA $.a[0,?@>1] AS a NUMERIC")]
    [InlineData("FT.CREATE j ON JSON SCHEMA $.a\n.b AS a TAG")]
    [InlineData("FT.CREATE j ON JSON PAYLOAD_FIELD $.a[?count(@.*)>1] SCHEMA $.b AS b TAG")]
    public void An_option_that_older_nodes_cannot_parse_needs_level_7(string command)
    {
        new IndexedCluster(1, levelMax: ClusterLevel.KeyspaceFences).Ask(0, command).ShouldContain("cluster level 7");
        _cluster.Ask(1, command).ShouldBe("+OK");
    }

    [Theory]
    [InlineData(ClusterLevel.KeyspaceFences, "*1 :1", "*1 :0")]
    [InlineData(ClusterLevel.Newest, "*1 :3", "*1 :1")]
    public void Below_level_7_queries_are_parsed_as_older_nodes_parse_them(byte level, string negated, string escaped)
    {
        var cluster = new IndexedCluster(3, levelMax: level);
        cluster.Ask(0, "FT.CREATE j SCHEMA t TEXT g TAG").ShouldBe("+OK");
        cluster.Ask(0, "HSET a t red g a@b").ShouldBe(":2");
        cluster.Ask(0, "HSET b t shoes").ShouldBe(":1");
        cluster.Ask(0, "HSET c t hats").ShouldBe(":1");

        cluster.Call(1, "FT.SEARCH", "j", "-red shoes", "LIMIT", "0", "0", "DIALECT", "1").ShouldBe(negated);
        cluster.Ask(1, @"FT.SEARCH j @g:{$p} LIMIT 0 0 PARAMS 2 p a\@b DIALECT 2").ShouldBe(escaped);
    }

    [Fact]
    public void An_added_path_that_older_nodes_cannot_parse_needs_level_7()
    {
        const string Create = "FT.CREATE j ON JSON SCHEMA $.a[?(@.b>1)][0,*] AS a TAG";
        const string Alter = "FT.ALTER j SCHEMA ADD $.c[?length(@)>1] AS c TAG";
        var older = new IndexedCluster(1, levelMax: ClusterLevel.KeyspaceFences);
        older.Ask(0, Create).ShouldBe("+OK");
        older.Ask(0, Alter).ShouldContain("cluster level 7");
        older.Ask(0, "FT.ALTER j SCHEMA ADD $.length AS c TAG").ShouldBe("+OK");
        _cluster.Ask(1, Create).ShouldBe("+OK");
        _cluster.Ask(1, Alter).ShouldBe("+OK");
    }

    [Fact]
    public void FT_MGET_returns_only_documents_of_the_index()
    {
        _cluster.Ask(0, "HSET other n 1").ShouldBe(":1");
        _cluster.Ask(1, "FT.MGET i d:4 other d:99 d:3")
            .ShouldBe("*4 *4 $1 n $1 4 $1 t $4 even $-1 $-1 *4 $1 n $1 3 $1 t $3 odd");
    }

    [Fact]
    public void FT_DEL_deletes_only_a_document_of_the_index_and_needs_write_access()
    {
        _cluster.Ask(0, "SET d:text 1").ShouldBe("+OK");
        _cluster.Ask(1, "FT.DEL i d:text").ShouldBe(":0");
        _cluster.Ask(1, "FT.DEL i d:4 d:5").ShouldStartWith("-ERR expected DD");
        _cluster.Ask(1, "FT.DEL i d:4").ShouldBe(":1");
        _cluster.Ask(0, "ACL SETUSER ada on >secret %R~* +@all").ShouldBe("+OK");
        _cluster.Ask(2, "AUTH ada secret").ShouldBe("+OK");
        _cluster.Ask(2, "FT.DEL i d:5").ShouldStartWith("-NOPERM");
        _cluster.Ask(0, "EXISTS d:text d:4 d:5").ShouldBe(":2");
    }

    [Fact]
    public void The_encoding_of_the_index_catalog_is_frozen()
    {
        IndexDefinition definition = _cluster[0].Node.Shards[0].Indexes.All[0].Part.Definition;
        IndexCatalog catalog = IndexCatalog.Empty.With(new IndexEntry(definition, 5, 6, 7)) with { Aliases = IndexCatalog.Empty.Aliases.Add("a", 5) };
        byte[] zeros = new byte[7], encoded = definition.Encode();
        byte[] bytes = [1, 1, 0, 5, .. zeros, 6, .. zeros, 7, .. zeros, (byte)encoded.Length, 0, 0, 0, .. encoded, 1, 0, 1, 0, 0, 0, (byte)'a', 5, .. zeros];
        catalog.Encode().ShouldBe(bytes);
        IndexCatalog.Decode(bytes).Find("a").ShouldNotBeNull().Revision.ShouldBe(6UL);
    }

    [Fact]
    public void Aliases_can_be_reassigned_and_are_dropped_with_their_index()
    {
        _cluster.Ask(0, "FT.CREATE j PREFIX 1 d:1 SCHEMA t TAG").ShouldBe("+OK");
        _cluster.Ask(1, "FT.ALIASADD a i").ShouldBe("+OK");
        _cluster.Ask(2, "FT.ALIASADD a j").ShouldBe("-Alias already exists");
        _cluster.Count(2, index: "a").ShouldBe("10");
        _cluster.Ask(2, "FT.ALIASUPDATE a j").ShouldBe("+OK");
        _cluster.Count(0, index: "a").ShouldBe("1");
        _cluster.Ask(0, "FT.DROPINDEX j").ShouldBe("+OK");
        _cluster.Count(1, index: "a").ShouldBe("-No such index a");
        _cluster.Ask(1, "FT.ALIASADD a i").ShouldBe("+OK");
        _cluster.Ask(2, "FT.ALIASDEL a").ShouldBe("+OK");
        _cluster.Ask(0, "DBSIZE").ShouldBe(":10");
    }

    [Fact]
    public void Concurrent_index_changes_through_two_nodes_are_both_applied()
    {
        _cluster[1].Send("FT.ALTER", "i", "SCHEMA", "ADD", "words", "TEXT");
        _cluster.SubmitClusterRequests(1);
        _cluster[2].Send("FT.SYNUPDATE", "i", "g", "big", "large");
        _cluster.SubmitClusterRequests(2);
        (_cluster.Await(1), _cluster.Await(2)).ShouldBe(("+OK", "+OK"));
        _cluster.Ask(0, "HSET d:3 words large").ShouldBe(":1");
        _cluster.Keys(0, "@words:big").ShouldBe("d:3");
        _cluster.Ask(0, "FT.SYNDUMP i").ShouldContain("large");
        _cluster.Ask(1, "FT.SPELLCHECK i lerge").ShouldContain("large");
    }

    [Fact]
    public void A_field_that_is_added_is_found_in_old_documents()
    {
        _cluster.Ask(0, "HSET d:2 colour red").ShouldBe(":1");
        _cluster.Ask(1, "FT.ALTER i SCHEMA ADD colour TAG").ShouldBe("+OK");
        _cluster.Keys(2, "@colour:{red}").ShouldBe("d:2");
    }

    [Fact]
    public void SKIPINITIALSCAN_skips_existing_documents()
    {
        _cluster.Ask(0, "FT.CREATE j SKIPINITIALSCAN SCHEMA t TAG").ShouldBe("+OK");
        _cluster.Ask(1, "HSET d:20 t new").ShouldBe(":1");
        _cluster.Count(2, index: "j").ShouldBe("1");
    }

    [Fact]
    public void A_skipped_document_is_indexed_when_the_node_that_last_wrote_it_updates_it_again()
    {
        _cluster.Ask(0, "HINCRBY d:1 n 1").ShouldBe(":2");
        _cluster.Ask(0, "FT.CREATE j SKIPINITIALSCAN SCHEMA n NUMERIC").ShouldBe("+OK");
        _cluster.Loop.Elapse(20);
        _cluster.Count(2, index: "j").ShouldBe("0");
        _cluster.Ask(0, "HINCRBY d:1 n 1").ShouldBe(":3");
        _cluster.Count(2, "@n:[3 3]", "j").ShouldBe("1");
    }

    [Fact]
    public void DD_deletes_the_documents_and_nothing_else()
    {
        _cluster.Fill(600);
        _cluster[0].CallPipelined("SET d:string v", "HSET other t odd");
        _cluster.Ask(1, "FT.DROPINDEX i DD").ShouldBe("+OK");
        _cluster.Ask(2, "DBSIZE").ShouldBe(":2");
        _cluster.Ask(2, "FT._LIST").ShouldBe("*0");
        _cluster[2].Node.View.Map!.Indexes.IsEmpty.ShouldBeTrue();
        _cluster[2].Node.Indexes.Stats.Bytes.ShouldBe(0);
    }

    [Fact]
    public void A_cursor_returns_each_row_once_and_is_then_deleted()
    {
        string first = _cluster.Ask(1, "FT.AGGREGATE i * SORTBY 1 @n MAX 10 WITHCURSOR COUNT 4"), id = first[(first.LastIndexOf(':') + 1)..];
        first.ShouldContain("$1 n $1 3 :");
        _cluster.Ask(2, $"FT.CURSOR READ i {id}").ShouldStartWith("-Cursor not found");
        _cluster.Ask(1, $"FT.CURSOR READ i {id}").ShouldEndWith($"$1 n $1 7 :{id}");
        _cluster.Ask(1, $"FT.CURSOR READ i {id} COUNT 5").ShouldEndWith("$1 n $1 8 *2 $1 n $1 9 :0");
        _cluster.Ask(1, $"FT.CURSOR DEL i {id}").ShouldBe("-Cursor does not exist");
    }

    [Fact]
    public void FT_CURSOR_READ_honors_COUNT()
    {
        string first = _cluster.Ask(1, "FT.AGGREGATE i * SORTBY 1 @n MAX 10 WITHCURSOR COUNT 4"), id = first[(first.LastIndexOf(':') + 1)..];
        _cluster.Ask(1, $"FT.CURSOR READ i {id} COUNT 1").ShouldEndWith($"$1 n $1 4 :{id}");
    }

    [Fact]
    public void Cursors_are_limited_in_number_and_expire_when_idle()
    {
        const string Open = "FT.AGGREGATE i * LOAD 1 @n WITHCURSOR COUNT 1 MAXIDLE 100";
        _cluster.Configure(1, static options => options with { CursorsMax = 1 });
        _cluster.Ask(1, Open).ShouldStartWith("*2 ");
        _cluster.Ask(1, Open).ShouldContain("search-cursors-max");
        _cluster.Loop.Elapse(120);
        string reply = _cluster.Ask(1, Open);
        _cluster.Ask(1, $"FT.CURSOR DEL i {reply[(reply.LastIndexOf(':') + 1)..]}").ShouldBe("+OK");
        (_cluster[1].Node.Indexes.Cursors.Count, _cluster[1].Node.Indexes.Cursors.Bytes).ShouldBe((0, 0));
    }

    [Fact]
    public void A_query_sees_earlier_writes_of_its_connection()
    {
        _cluster.Await(1, _cluster[1].CallPipelined("HSET d:20 t new", "FT.SEARCH i @t:{new} NOCONTENT")).ShouldBe(":1 *2 :1 $4 d:20");
        _cluster.Await(1, _cluster[1].CallPipelined("MULTI", "DEL d:20", "FT.SEARCH i @t:{new}", "SET k v", "EXEC"))
            .ShouldBe("+OK +QUEUED +QUEUED +QUEUED *3 :1 *1 :0 +OK");
        _cluster.Call(1, "EVAL", "return redis.call('FT.SEARCH', 'i', '*')", "0").ShouldContain("not allowed from script");
    }

    [Fact]
    public void A_query_that_exceeds_a_limit_fails_with_the_name_of_the_setting()
    {
        _cluster.Fill(100);
        _cluster.Configure(0, static options => options with { Limits = SearchLimits.Default with { DocumentsReadMax = 5 } });
        _cluster.Ask(0, "FT.SEARCH i * SORTBY n").ShouldContain("search-documents-max");
    }

    [Theory]
    [InlineData("~*", true, true)]
    [InlineData("~d:*", true, true)]
    [InlineData("~[a-d]*", true, true)]
    [InlineData("%R~d*", true, false)]
    [InlineData("%W~d:*", false, false)]
    [InlineData("~d:1*", false, false)]
    [InlineData("~d:", false, false)]
    [InlineData("~*:", false, false)]
    [InlineData("~d[:*", false, false)]
    public void A_user_needs_access_to_all_keys_under_the_prefixes_of_the_index(string rule, bool reads, bool deletes)
    {
        _cluster[1].Node.Access.UseFile(new MemoryUserFile($"user default on nopass +@all {rule}")).ShouldBeNull();
        foreach (string command in (string[])
        [
            "FT.SEARCH i *", "FT.AGGREGATE i *", "FT.INFO i", "FT.TAGVALS i t", "FT.ALIASADD a i",
            "FT.CREATE j PREFIX 1 d:x SCHEMA t TAG"
        ])
            _cluster.Ask(1, command).StartsWith("-NOPERM", StringComparison.Ordinal).ShouldBe(!reads, command);
        _cluster.Ask(1, "FT.MGET i d:1").StartsWith("-NOPERM", StringComparison.Ordinal).ShouldBe(!reads);
        _cluster.Ask(1, "FT.DEL i d:1").ShouldStartWith(deletes ? ":1" : "-NOPERM");
        _cluster.Ask(1, "FT.CREATE all SCHEMA t TAG").StartsWith("-NOPERM", StringComparison.Ordinal).ShouldBe(rule != "~*");
        _cluster.Ask(1, "FT.DROPINDEX i DD").ShouldStartWith(deletes ? "+OK" : "-NOPERM");
    }

    [Theory]
    [InlineData("FT.ALTER i SCHEMA ADD t AS u NUMERIC")]
    [InlineData("FT.SYNUPDATE i group odd even")]
    [InlineData("FT.DROPINDEX i")]
    [InlineData("FT.DROP i KEEPDOCS")]
    [InlineData("FT.ALIASDEL a")]
    [InlineData("FT.ALIASUPDATE a mine")]
    [InlineData("FT.CREATE d PREFIX 1 d: SCHEMA t NUMERIC")]
    public void Index_changes_that_affect_other_users_require_write_access_to_the_prefixes(string command)
    {
        _cluster.Ask(0, "FT.ALIASADD a i").ShouldBe("+OK");
        _cluster.Ask(0, "ACL SETUSER reader on nopass %R~d:* +@all").ShouldBe("+OK");
        _cluster.Ask(1, "AUTH reader any").ShouldBe("+OK");
        _cluster.Ask(1, "FT.CREATE mine PREFIX 1 d: SCHEMA t TAG").ShouldBe("+OK");
        _cluster.Ask(1, "FT.ALIASUPDATE new mine").ShouldBe("+OK");

        _cluster.Ask(1, command).ShouldStartWith("-NOPERM this user has no permissions to change all keys of a prefix");

        _cluster.Call(0, "ACL", "SETUSER", "reader", $"(~d:* +{command.Split(' ')[0]})").ShouldBe("+OK");
        _cluster.Ask(1, command).ShouldBe("+OK");
    }
}
