import { useQuery, type PageProps } from "../../address";
import { One } from "./one";
import { Search } from "./search";
import "./requests.css";

/** The search for requests, or one request with all decisions about it. */
export function Requests({ id }: PageProps) {
  const [{ at }] = useQuery();
  return <div class="requests">{id ? <One key={at} id={id} at={at} /> : <Search />}</div>;
}
